import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('An array of keys that the caller mutates after the call', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters, { retry_timeout: 10 });

  it('is locked as it was when the wait began', async () => {
    const [lock, other] = [await open(), await open()];
    const held = await other.acquireLease('123', 'b', LONG);
    const keys = ['a', 'b'];
    const waiting = lock.acquireLease('123', keys, LONG, { timeout: LONG });
    keys.pop();
    await held.release();
    const lease = await waiting;

    expect(await other.tryAcquireLock('123', 'b', LONG), 'b is held').to.equal(false);
    expect(lease.keys).to.eql(['a', 'b']);
  });

  it('cannot be mutated through getStatus either', async () => {
    const [lock, other] = [await open(), await open()];
    await other.acquireLease('123', 'b', LONG);
    const call = lock.acquireLease('123', ['a', 'b'], LONG, { timeout: LONG });
    const ended = thrownBy(call, InvalidStateException, 'CLOSED');
    const [wait] = lock.getStatus().waits;
    expect(wait?.keys).to.eql(['a', 'b']).and.to.be.frozen;
    await lock.close('123');
    await ended;
  });

  it('is handed over as it was at the time of adoption', async () => {
    const [lock, nextHolder, last] = [await open(), await open(), await open()];
    const keys = ['a', 'b'];
    const handedOver = { ...(await lock.acquireLease('123', keys, LONG)).handOver(), keys };
    const adopted = await nextHolder.adoptLease('123', handedOver);
    keys.pop();
    await (await last.adoptLease('123', adopted.handOver())).release();

    expect(await masters[0]?.command('EXISTS', 'a', 'b')).to.equal(0);
  });
});
