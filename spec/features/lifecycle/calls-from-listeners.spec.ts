import { expect } from 'chai';
import { restore, spy } from 'sinon';
import { campaign, type Lease, type RedisLock } from '../../../lib';
import { Rounds } from '../../../lib/quorum/Rounds';
import { gate } from '../../support/gate';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { promptly, rejectionOf } from '../../support/waiting';

describe('A call from a listener or a logger', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);
  afterEach(() => restore());

  for (const [first, second] of [
    [LONG, 0],
    [0, LONG],
    [1, LONG],
  ]) {
    it(`drains a leader if close asks for ${first} ms, and its listener for ${second} ms`, async () => {
      const [lock, rival] = [await open(), await open()];
      const [leading, batch] = [gate(), gate()];
      const campaigning = campaign(lock.mutex('key'), ({ signal }) => {
        signal.addEventListener('abort', () => void lock.close({ drain: second }));
        leading.open();
        return batch.passed;
      });
      await leading.passed;
      const closed = lock.close({ drain: first });

      expect(await rejectionOf(rival.mutex('key').acquire())).to.include({ code: 'LOCK_TIMEOUT' });
      expect(lock.getStatus()).to.deep.include({ isOpen: false, canLock: false, masters: [], held: 1 });
      batch.open();
      await Promise.all([closed, campaigning]);
    });
  }

  const REACTIONS: Record<string, (lock: RedisLock) => Promise<void>> = {
    close: (lock) => lock.close(),
    open: (lock) => lock.open(),
    releaseLock: (lock) => lock.releaseLock(null, 'other'),
  };
  for (const [name, react] of Object.entries(REACTIONS)) {
    it(`may be ${name} during close, and the next open works`, async () => {
      const lock = await open();
      const reactions: Promise<void>[] = [];
      (await lock.mutex('key').acquire()).signal.addEventListener('abort', () => reactions.push(react(lock)));
      await lock.close();
      expect(await Promise.all(reactions)).to.have.lengthOf(1);
      expect(lock.isOpen()).to.equal(name === 'open');
      await lock.open();

      expect(await lock.tryAcquireLock(null, 'next', LONG)).to.equal(true);
    });
  }

  it('cannot start a drain once close has told the holders to stop', async () => {
    const lock = await open();
    await lock.acquireLock(null, 'key', LONG);

    await promptly(Promise.all([lock.close(), lock.close({ drain: LONG })]), 'the lock has closed without a drain');
  });

  it('starts no second opening by reading the status', async () => {
    const warnings: string[] = [];
    const warn = (text: string): unknown => [warnings.push(text), lock.getStatus()];
    const lock: RedisLock = locks.creator(masters)({ logger: { warn }, colour: 'red' });
    await lock.open();

    expect(warnings.filter((text) => text.includes('colour'))).to.have.lengthOf(1);
  });

  it('finds the signal of a lost lease aborted', async () => {
    const seen: boolean[] = [];
    const warn = (text: string): unknown => text.includes('lock key ') && seen.push(signal.aborted);
    const lease: Lease = await (await open({ logger: { warn } })).mutex('key').acquire();
    const { signal } = lease;
    await masters[0]?.command('DEL', 'key');
    await rejectionOf(lease.extend(LONG));

    expect(seen).to.eql([true]);
  });

  it('sends no attempt if close follows it in the same tick, because nothing would release its grant', async () => {
    const lock = await open();
    const batch = gate();
    const holding = lock.mutex('key').withLock(() => batch.passed);
    await until(() => lock.getStatus().held === 1, 'the lock is held');
    const attempts = spy(Rounds.prototype, 'acquire');
    const [error] = await Promise.all([rejectionOf(lock.mutex('key').acquire()), lock.close()]);
    batch.open();
    await holding;

    expect(error).to.include({ code: 'CLOSED' });
    expect(attempts.callCount).to.equal(0);
  });
});
