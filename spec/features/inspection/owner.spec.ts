import { hostname } from 'node:os';
import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { thrownBy, useLocks, useMasters, valuesOn } from '../../support/locks';

const LONG = 30_000;

describe('The owner of a lock', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { retries: 0 });
  const valueOf = async (key: string): Promise<string> =>
    (await valuesOn(masters, key)).find((value) => typeof value === 'string') ?? '';

  it('is shown by GET on a master, with the time of the acquire', async () => {
    const lock = await open({ owner: 'orders-7/worker' });
    await lock.acquireLock(null, 'key', LONG);

    const [secret, owner, since = ''] = (await valueOf('key')).split(' ');
    expect(secret).to.match(/^[\da-f-]{36}$/);
    expect(owner).to.equal('orders-7/worker');
    expect(since).to.match(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
    expect(Date.parse(since)).to.be.within(Date.now() - LONG, Date.now());
  });

  it('defaults to the host name, the process ID and an instance number', async () => {
    const [first, second] = [await open(), await open()];
    await first.acquireLock(null, 'one', LONG);
    await second.acquireLock(null, 'other', LONG);

    const owners = [await valueOf('one'), await valueOf('other')].map((value) => value.split(' ')[1] ?? '');
    const prefix = `${hostname().replace(/[^\w.-]/g, '-')}/${process.pid}/`;
    for (const owner of owners) expect(owner.replace(/\d+$/, '')).to.equal(prefix);
    expect(new Set(owners)).to.have.lengthOf(2);
  });

  it('is named in the LOCK_TIMEOUT of a waiter', async () => {
    const [holder, lock] = [await open({ owner: 'the-holder' }), await open()];
    await holder.acquireLock(null, 'key', LONG);
    const { message } = await thrownBy(lock.acquireLock(null, 'key', LONG), ConflictException, 'LOCK_TIMEOUT');

    expect(message).to.match(/"key".* the-holder \D*\d+ ms/);
    expect(message).not.to.contain((await valueOf('key')).slice(0, 8));
  });

  it('changes with a hand-over', async () => {
    const [first, second] = [await open({ owner: 'one' }), await open({ owner: 'other' })];
    const lease = await first.acquireLease(null, 'key', LONG);
    await second.adoptLease(null, lease.handOver());

    expect((await valueOf('key')).split(' ')[1]).to.equal('other');
  });
});
