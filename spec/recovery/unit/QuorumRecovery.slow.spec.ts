import { expect } from 'chai';
import { restore, stub } from 'sinon';
import type { RedisLock } from '../../../lib';
import { LockCopier } from '../../../lib/admission/LockCopier';
import { MasterError } from '../../../lib/master/errors';
import { MAX_RECOVERY_WAIT_MS } from '../../../lib/quorum/QuorumRecovery';
import { sleep } from '../../../lib/runtime/sleep';
import { GUARD_MS, restartEmpty, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

/** Much longer than the default wait of a call. */
const COPY_MS = 5_000;
const ROUND_MS = 100;

describe('A call, while its process restores the masters that it needs for a quorum,', () => {
  const masters = useVirtualMasters();
  afterEach(() => restore());

  /** Makes each copy take this long, as if its source had many keys, and then fail if `isFailing` is set. */
  function slowDownCopies(copyMs: number, isFailing = false): void {
    const copy = stub(LockCopier.prototype, 'copy');
    copy.callsFake(async function (this: LockCopier, target, scope, sources, onProgress) {
      onProgress?.(0);
      await sleep(copyMs, target.signal);
      if (isFailing) throw new MasterError(sources[0]?.address ?? '', 'timeout', 'did not reply');
      return copy.wrappedMethod.call(this, target, scope, sources, onProgress);
    });
  }

  /** Opens the first process after B and C have restarted while nobody used them. */
  async function openAfterIdleRestarts(options: object = {}, copyMs = COPY_MS): Promise<RedisLock> {
    await masters.run((await masters.open()).close(null));
    await masters.advance(2 * GUARD_MS);
    masters.all.slice(1).forEach(restartEmpty);
    await masters.advance(2 * GUARD_MS);
    slowDownCopies(copyMs);
    const lock = await masters.open(options);
    expect(lock.isReady()).to.equal(false);
    return lock;
  }

  /** The error code of a call, or else whether its result is truthy. */
  function outcomeOf(call: Promise<unknown>, limitMs: number): Promise<unknown> {
    const toCode = (error: unknown): unknown => (error as { readonly code?: string }).code ?? error;
    return masters.run(call.then(Boolean, toCode), limitMs);
  }

  const calls: Readonly<Record<string, (lock: RedisLock) => Promise<unknown>>> = {
    'a single attempt': (lock) => lock.tryAcquireLock(null, 'key', GUARD_MS),
    'the default wait': (lock) => lock.mutex('key').acquire(),
    list: (lock) => lock.list(),
    forceRelease: (lock) => lock.forceRelease('key'),
  };
  for (const [name, call] of Object.entries(calls)) {
    it(`waits for them, with ${name}`, async () => {
      expect(await outcomeOf(call(await openAfterIdleRestarts()), COPY_MS + SETTLING_MS)).to.equal(true);
    });

    it(`gives up at outage_timeout, with ${name}`, async () => {
      const lock = await openAfterIdleRestarts({ outage_timeout: 1_000 });

      expect(await outcomeOf(call(lock), 1_000 + ROUND_MS)).to.equal('NO_QUORUM');
    });

    it(`gives up on a copy that does not end, with ${name}`, async () => {
      const lock = await openAfterIdleRestarts({}, 2 * MAX_RECOVERY_WAIT_MS);

      expect(await outcomeOf(call(lock), MAX_RECOVERY_WAIT_MS + 1_000)).to.equal('NO_QUORUM');
    });

    it(`ends when the lock is closed, with ${name}`, async () => {
      const lock = await openAfterIdleRestarts();
      const closing = sleep(1_000).then(() => lock.close(null));

      expect(await outcomeOf(call(lock), 1_000 + ROUND_MS)).to.equal('CLOSED');
      await masters.run(closing, COPY_MS);
    });
  }

  it('waits for them behind other calls of the process', async () => {
    const lock = await openAfterIdleRestarts();
    const sections = [1, 2, 3].map((number) => lock.mutex('key').withLock(() => number));
    const permits = [1, 2].map(() => lock.semaphore('permits', 2).tryAcquire().then(Boolean));
    await masters.advance(ROUND_MS);
    const latePermit = lock.semaphore('permits', 3).tryAcquire().then(Boolean);

    const results = await masters.run(Promise.all([...sections, ...permits, latePermit]), COPY_MS + SETTLING_MS);
    expect(results).to.eql([1, 2, 3, true, true, true]);
  });

  it('is granted however close to the end of the recovery it starts', async () => {
    const lock = await openAfterIdleRestarts({}, 500);
    const attempts: Promise<boolean>[] = [];
    while (!lock.isReady()) {
      attempts.push(lock.tryAcquireLock(null, `key ${attempts.length}`, GUARD_MS));
      await masters.advance(5);
    }

    expect(await masters.run(Promise.all(attempts))).to.not.include(false);
  });

  it('waits for them if another process is restoring one of those that it needs', async () => {
    let isClaimed = true;
    stub(LockCopier.prototype, 'isClaimedByOther').callsFake(
      ({ master }) => isClaimed && master.address.startsWith('m2'),
    );
    const lock = await openAfterIdleRestarts({ quorum: 3 });
    void sleep(1_000).then(() => (isClaimed = false));

    expect(await outcomeOf(lock.tryAcquireLock(null, 'key', GUARD_MS), COPY_MS + SETTLING_MS)).to.equal(true);
  });

  it('keeps to its own timeout, also behind a more patient call', async () => {
    const mutex = (await openAfterIdleRestarts()).mutex('key');
    expect(await outcomeOf(mutex.acquire({ timeout: 500 }), 500 + ROUND_MS)).to.equal('NO_QUORUM');

    const patient = mutex.acquire();
    expect(await outcomeOf(mutex.acquire({ timeout: 500 }), 500 + ROUND_MS)).to.equal('NO_QUORUM');
    expect(await outcomeOf(patient, COPY_MS)).to.equal(true);
  });

  it('ends when its signal fires', async () => {
    const lock = await openAfterIdleRestarts();
    const stop = new AbortController();
    void sleep(1_000).then(() => stop.abort('stopped'));

    expect(await outcomeOf(lock.mutex('key').acquire({ signal: stop.signal }), 1_000 + ROUND_MS)).to.equal('stopped');
  });

  it('fails as soon as too many masters are down for the copy to help', async () => {
    const lock = await openAfterIdleRestarts();
    void sleep(1_000).then(() => masters.all.slice(0, 2).forEach((server) => server.crash()));

    expect(await outcomeOf(lock.tryAcquireLock(null, 'key', GUARD_MS), COPY_MS / 2)).to.equal('NO_QUORUM');
  });

  it('fails as soon as the copy does', async () => {
    const [a, , c] = masters.all;
    const lock = await masters.open();
    slowDownCopies(1_000, true);
    restartEmpty(c);
    await masters.advanceUntil(() => lock.getStatus().masters[2]?.state === 'recovering');
    a.crash();
    await masters.advance(2 * ROUND_MS);
    const startedMs = performance.now();

    expect(await outcomeOf(lock.tryAcquireLock(null, 'key', GUARD_MS), 1_000)).to.equal('NO_QUORUM');
    expect(performance.now() - startedMs).to.be.above(500);
  });

  it('fails as soon as the master has no memory for the copy', async () => {
    const lock = await masters.open({ quorum: 3 });
    stub(LockCopier.prototype, 'copy').callsFake(async ({ master, signal }) => {
      await sleep(1_000, signal);
      throw new MasterError(master.address, 'out-of-memory', 'has reached its maxmemory');
    });
    restartEmpty(masters.all[2]);
    await masters.advanceUntil(() => lock.getStatus().masters[2]?.state === 'recovering');

    expect(await outcomeOf(lock.tryAcquireLock(null, 'key', GUARD_MS), 1_000 + ROUND_MS)).to.equal('NO_QUORUM');
  });

  it('does not wait for a master that the quorum can do without', async () => {
    const lock = await masters.open();
    slowDownCopies(COPY_MS);
    restartEmpty(masters.all[2]);
    await masters.advanceUntil(() => lock.getStatus().masters[2]?.state === 'recovering');

    expect(await outcomeOf(lock.list(), ROUND_MS)).to.equal(true);
  });

  it('does not wait with inspect, which needs no quorum', async () => {
    const lock = await openAfterIdleRestarts();

    expect(await outcomeOf(lock.inspect('key'), ROUND_MS)).to.equal(true);
  });

  it('does not wait for a quarantine', async () => {
    const lock = await masters.open();
    masters.all.slice(1).forEach(restartEmpty);
    await masters.advance(SETTLING_MS);

    expect(await outcomeOf(lock.tryAcquireLock(null, 'key', GUARD_MS), ROUND_MS)).to.equal('NO_QUORUM');
  });
});
