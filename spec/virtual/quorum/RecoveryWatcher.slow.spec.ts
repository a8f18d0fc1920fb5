import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { oncePer, singleFlight, type RedisLock } from '../../../lib';
import { LockCopier } from '../../../lib/admission/LockCopier';
import { MasterError } from '../../../lib/protocol/errors';
import { MAX_RECOVERY_WAIT_MS } from '../../../lib/acquire/retries/CallBudget';
import { RunOnce } from '../../../lib/recipes/RunOnce';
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

  /** Lets B and C restart under a process that has had a quorum, and returns once it restores both, after their quarantine. */
  async function restartWhileRunning(options: object = {}, copyMs = COPY_MS): Promise<RedisLock> {
    const lock = await masters.open(options);
    slowDownCopies(copyMs);
    masters.all.slice(1).forEach(restartEmpty);
    const isRecovering = ({ state }: { readonly state: string }): boolean => state === 'recovering';
    await masters.advanceUntil(() => lock.getStatus().masters.filter(isRecovering).length === 2, 2 * GUARD_MS);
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

  const singleAttempts: Readonly<Record<string, readonly [object, (lock: RedisLock) => Promise<unknown>]>> = {
    tryAcquireLock: [{}, (lock) => lock.tryAcquireLock(null, 'key', GUARD_MS)],
    tryAcquire: [{}, (lock) => lock.semaphore('key', 2).tryAcquire()],
    'timeout: 0': [{}, (lock) => lock.mutex('key').acquire({ timeout: 0 })],
    'singleFlight and timeout: 0': [{}, (lock) => fill(lock, 0)],
    'retries: 0': [{ retries: 0 }, (lock) => lock.mutex('key').acquire()],
  };
  for (const [name, [options, call]] of Object.entries(singleAttempts)) {
    it(`fails at once in a process that has had a quorum, with ${name}`, async () => {
      expect(await outcomeOf(call(await restartWhileRunning(options)), ROUND_MS)).to.equal('NO_QUORUM');
    });

    it(`waits for them in a process that has just started, with ${name}`, async () => {
      expect(await outcomeOf(call(await openAfterIdleRestarts(options)), COPY_MS + SETTLING_MS)).to.equal(true);
    });
  }

  it('fails at once with timeout: 0 behind a call that waits, in a process that has had a quorum', async () => {
    const mutex = (await restartWhileRunning()).mutex('key');
    const patient = mutex.acquire();
    await masters.advance(ROUND_MS);

    expect(await outcomeOf(mutex.acquire({ timeout: 0 }), ROUND_MS)).to.equal('NO_QUORUM');
    expect(await outcomeOf(patient, COPY_MS + SETTLING_MS)).to.equal(true);
  });

  const fill = (lock: RedisLock, timeout: number | null = null): Promise<unknown> =>
    singleFlight(lock)('key', { get: () => null, compute: () => 'value', timeout });
  const patientCalls: Readonly<Record<string, (lock: RedisLock) => Promise<unknown>>> = {
    'the default wait': (lock) => lock.mutex('key').acquire(),
    'a job with a long period': (lock) => oncePer(lock.mutex('key'), 100 * COPY_MS, () => true),
    'singleFlight without a timeout': fill,
  };
  for (const [name, call] of Object.entries(patientCalls)) {
    it(`waits for them in a process that has had a quorum, with ${name}`, async () => {
      expect(await outcomeOf(call(await restartWhileRunning()), COPY_MS + SETTLING_MS)).to.equal(true);
    });
  }

  it('waits for them if only its last retry finds the copy in progress', async () => {
    const lock = await masters.open({ quorum: 3, retries: 1, retry_timeout: 2_000 });
    slowDownCopies(COPY_MS);
    masters.all[2].crash();
    const call = lock.mutex('key').acquire();
    await masters.advance(ROUND_MS);
    masters.all[2].start('lost');

    expect(await outcomeOf(call, 2 * COPY_MS)).to.equal(true);
  });

  for (const [state, prepare] of Object.entries({ running: restartWhileRunning, new: openAfterIdleRestarts })) {
    it(`ends with the period of a job, so that the next call runs the job, in a ${state} process`, async () => {
      const lock = await prepare();
      const periodMs = 0.6 * COPY_MS;
      const tick = (): Promise<unknown> => oncePer(lock.mutex('key'), periodMs, () => 'ran');
      const secondTick = sleep(periodMs).then(tick);

      expect(await outcomeOf(tick(), periodMs)).to.equal('NO_QUORUM');
      expect(await masters.run(secondTick, COPY_MS)).to.equal('ran');
    });

    it(`ends with the timeout of singleFlight, in a ${state} process`, async () => {
      expect(await outcomeOf(fill(await prepare(), 500), 500 + ROUND_MS)).to.equal('NO_QUORUM');
    });
  }

  it('waits for them with singleFlight, although the leader of its group has timed out', async () => {
    const flight = singleFlight(await restartWhileRunning());
    const work = { get: () => null, compute: () => 'value' };
    const leader = flight('key', { ...work, timeout: 500 });
    const follower = flight('key', work);

    expect(await outcomeOf(leader, 500 + ROUND_MS)).to.equal('NO_QUORUM');
    expect(await masters.run(follower, COPY_MS + SETTLING_MS)).to.equal('value');
  });

  it('gives up on a copy that does not end together with the leader of its group, with singleFlight', async () => {
    const flight = singleFlight(await openAfterIdleRestarts({}, 3 * MAX_RECOVERY_WAIT_MS));
    const calls = [1, 2].map(() => flight('key', { get: () => null, compute: () => 'value' }));
    const results = await masters.run(Promise.allSettled(calls), MAX_RECOVERY_WAIT_MS + 1_000);

    expect(results.map(({ status }) => status)).to.eql(['rejected', 'rejected']);
  });

  it('spends outage_timeout only once, with singleFlight', async () => {
    const lock = await openAfterIdleRestarts({ outage_timeout: 1_000 });

    expect(await outcomeOf(fill(lock), 1_000 + ROUND_MS)).to.equal('NO_QUORUM');
  });

  it('outstays the period of redlock run --once-per, so that the copy is finished for the next run', async () => {
    const lock = await openAfterIdleRestarts();
    const { job } = new RunOnce(lock.mutex('key'), COPY_MS / 5, false, { timeoutMs: 0, warn: () => {} });

    expect(await outcomeOf(job.acquire({ timeout: 0 }), COPY_MS + SETTLING_MS)).to.equal(true);
  });

  it('waits for them behind other calls of the process', async () => {
    const lock = await openAfterIdleRestarts();
    const sections = [1, 2, 3].map((number) => lock.mutex('key').withLock(() => number));
    // The late call may take one of the lower permits first, so there is one to spare.
    const permits = [1, 2].map(() => lock.semaphore('permits', 3).tryAcquire().then(Boolean));
    await masters.advance(ROUND_MS);
    const latePermit = lock.semaphore('permits', 4).tryAcquire().then(Boolean);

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

    expect(await outcomeOf(fill(lock), 1_000)).to.equal('NO_QUORUM');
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

    expect(await outcomeOf(fill(lock), 1_000 + ROUND_MS)).to.equal('NO_QUORUM');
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

    expect(await outcomeOf(fill(lock), ROUND_MS)).to.equal('NO_QUORUM');
  });
});
