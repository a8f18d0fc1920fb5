import { expect } from 'chai';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = 30_000;
/** Longer than the test timeout. */
const LONG_MS = 600_000;

describe('Read locks', () => {
  const masters = useMasters(3);
  const locks = useLocks(TTL_MS);

  it('are not granted if another program holds the key, even with an empty value', async () => {
    for (const master of masters) await master.command('SET', 'prices', '', 'PX', TTL_MS);
    const lock = await locks.open({ connections: addressesOf(masters) });
    const { read, write } = lock.readWriteLock('prices');

    expect(await write.tryAcquire()).to.equal(null);
    expect(await read.tryAcquire()).to.equal(null);
  });

  it('can be released by an ACL user with only the required permissions', async () => {
    const permissions =
      '+hello +info +select +client|id +client|info +evalsha +eval +exists +get +set +del +type +pttl';
    const guard = '+hget +hmget +hset +time';
    const credential = { username: 'least', password: 'sesame' };
    const setUser = [
      'ACL',
      'SETUSER',
      'least',
      'reset',
      'on',
      '>sesame',
      '~*',
      ...`${permissions} ${guard}`.split(' '),
    ];
    for (const master of masters) await master.command(...setUser);
    const connections = addressesOf(masters).map((address) => ({ ...address, ...credential }));
    const lock = await locks.open({ connections });
    const { read, write } = lock.readWriteLock('prices', { ttl: TTL_MS });
    const [first, second] = [await read.acquire(), await read.acquire()];

    expect((await first.release()).kind).to.equal('released');
    expect((await second.release()).kind).to.equal('released');
    expect(await write.tryAcquire()).not.to.equal(null);
  });

  it('are repaired by the next extension, even while a writer waits', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    const { read, write } = lock.readWriteLock('prices', { ttl: TTL_MS, timeout: LONG_MS });
    const [first] = [await read.acquire(), await read.acquire()];
    const tokens = async (): Promise<readonly string[]> =>
      String(await masters[0]?.command('GET', 'prices')).split(/@\d+,?/);
    await until(async () => (await tokens()).length > 2, 'the master has both readers');
    const [lost = '', kept = ''] = await tokens();
    const controller = new AbortController();
    const writing = write.acquire({ signal: controller.signal }).catch(() => {});
    await until(async () => (await lock.inspect('prices')).waiters.length === 1, 'the writer waits');
    await masters[0]?.command('SET', 'prices', kept, 'PX', TTL_MS);
    await first.extend(TTL_MS);

    await until(async () => (await tokens()).includes(lost), 'the master has the first reader again');
    controller.abort();
    await writing;
  });
});
