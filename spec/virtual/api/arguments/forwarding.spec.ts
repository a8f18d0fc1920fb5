/** The arguments that a call has to pass on, as far as `spec/features/waiting/ways.ts` does not cover them. */
import { expect } from 'chai';
import { Descriptor, type LeaseHandover, oncePer, type RedisLock, References, singleFlight } from '../../../../lib';
import { GUARD_MS as TTL_MS, useVirtualMasters } from '../../../support/virtualMasters';
import { rejectionOf } from '../../../support/waiting';
import { Recorder } from '../../../features/telemetry/Recorder';

const context = 'trace';
const MISSPELLED = { tll: 5_000 } as never;
const FLIGHT = { get: () => null, compute: () => 'value', context };
const work = (): string => 'done';

describe('A call', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let tracer: Recorder;
  let handedOver: LeaseHandover;

  const unopened = (options?: object): RedisLock => masters.create(options, 1);
  const errorOf = (call: () => unknown): Promise<unknown> =>
    masters.run(rejectionOf(Promise.resolve().then(call)), TTL_MS);
  const revoke = (): void => void masters.at(0).keyspace.delete('key');

  beforeEach(async () => {
    [lock, tracer] = [unopened({ restart_guard: 0 }), new Recorder()];
    lock.setReferences(References.fromTuples(new Descriptor('app', 'tracer', 'x', 'y', '1.0'), tracer.component));
    handedOver = (await masters.run(lock.mutex('busy').acquire())).handOver();
  });

  for (const [name, code, call] of [
    ['releaseLock with a number', 'BAD_KEY', () => lock.releaseLock(context, 17 as never)],
    ['releaseLock with an empty key', 'BAD_KEY', () => lock.releaseLock(context, '')],
    ['releaseLock before open', 'NOT_OPENED', () => unopened().releaseLock(context, 'key')],
    ['withLock without a callback', 'BAD_OPTION', () => lock.withLock(context, 'key', TTL_MS, null as never)],
    ['withLock on a deleted key', 'LOCK_LOST', () => lock.withLock(context, 'key', TTL_MS, revoke)],
    ['acquireLease without permits', 'BAD_OPTION', () => lock.acquireLease(context, 'key', TTL_MS, { places: 0 })],
    ['adoptLease with an unknown option', 'BAD_OPTION', () => lock.adoptLease(context, handedOver, MISSPELLED)],
    ['adoptLease with other data', 'BAD_KEY', () => lock.adoptLease(context, { ...handedOver, token: '' })],
    ['adoptLease of the guard', 'BAD_KEY', () => lock.adoptLease(context, { ...handedOver, keys: ['redlock:guard'] })],
    ['adoptLease before open', 'NOT_OPENED', () => unopened().adoptLease(context, handedOver)],
    ['a mutex without a callback', 'BAD_OPTION', () => lock.mutex('key', { context }).withLock(null as never)],
    ['a mutex on a deleted key', 'LOCK_LOST', () => lock.mutex('key').withLock(revoke, { context })],
    ['a mutex with an unknown option', 'BAD_OPTION', () => lock.mutex('key', { context }).acquire(MISSPELLED)],
    ['a mutex with too short a TTL', 'BAD_TTL', () => lock.mutex('key').acquire({ context, ttl: 1 })],
    ['fencing without a guard', 'BAD_OPTION', () => lock.mutex('key').acquire({ context, fencing: true })],
    ['a semaphore without permits', 'BAD_OPTION', () => lock.semaphore('key', 0, { context })],
    ['a busy write lock', 'LOCK_TIMEOUT', () => lock.readWriteLock('busy', { context }).write.acquire()],
    ['a job with too long a key', 'BAD_KEY', () => oncePer(lock.mutex('k'.repeat(65_536), { context }), TTL_MS, work)],
    ['a flight after close', 'NOT_OPENED', () => lock.close().then(() => singleFlight(lock)('key', FLIGHT))],
  ] as const) {
    it(`puts its context into the ${code} of ${name}`, async () => {
      expect(await errorOf(call)).to.include({ code, trace_id: context });
    });
  }

  for (const [name, call] of Object.entries({
    tryAcquireLease: () => lock.tryAcquireLease(context, 'key', TTL_MS),
    acquireLease: () => lock.acquireLease(context, 'key', TTL_MS),
    adoptLease: () => lock.adoptLease(context, handedOver),
    'a mutex': () => lock.mutex('key').acquire({ context }),
    oncePer: () => oncePer(lock.mutex('key', { context }), 2_000, work),
  })) {
    it(`of ${name} reports its context and duration if the master hangs`, async () => {
      masters.at(0).hang(TTL_MS);

      expect(await errorOf(call)).to.include({ code: 'NO_QUORUM', trace_id: context });
      const [failure = []] = tracer.of('failure');
      expect(failure[1]).to.equal(context);
      expect(failure.at(-1), 'the duration, which includes node_timeout').to.be.at.least(500);
    });
  }

  it('of releaseLock reports its context and duration if the master hangs, but resolves', async () => {
    await masters.run(lock.acquireLock(context, 'held', TTL_MS));
    masters.at(0).hang(TTL_MS);
    await masters.run(lock.releaseLock(context, 'held'), TTL_MS);

    const [failure = []] = tracer.of('failure');
    expect(failure[1]).to.equal(context);
    expect(failure.at(-1), 'the duration, which includes node_timeout').to.be.at.least(500);
  });

  it('of oncePer writes the run marker with the context of its mutex', async () => {
    masters.at(0).keyspace.set('key redlock:once', 'not a lock');
    const error = await errorOf(() => oncePer(lock.mutex('key', { context }), 2_000, work));

    expect(error).to.include({ code: 'NO_QUORUM', trace_id: context });
  });

  it('of oncePer runs the job once for each permit of a semaphore', async () => {
    const run = (): Promise<unknown> => masters.run(oncePer(lock.semaphore('key', 2), TTL_MS, work));

    expect([await run(), await run(), await run()]).to.eql(['done', 'done', null]);
  });

  it('of withLock is named in the error for an unknown option', async () => {
    expect(String(await errorOf(() => lock.withLock(context, 'key', TTL_MS, MISSPELLED, work)))).to.include('withLock');
  });

  it('of withLock waits for its turn among nested callbacks only until its timeout', async () => {
    const within = await masters.run(lock.mutex('key').acquire());
    const slowWork = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 1_000));
    const first = lock.withLock(context, 'key', TTL_MS, { within }, slowWork);
    const error = await errorOf(() => lock.withLock(context, 'key', TTL_MS, { within, timeout: 100 }, work));
    const mutexError = await errorOf(() => lock.mutex('key').withLock(work, { within, timeout: 100 }));
    await masters.run(first);

    for (const each of [error, mutexError]) expect(each).to.include({ code: 'LOCK_TIMEOUT' });
  });

  it('of tryAcquire ignores the signal of its mutex', async () => {
    expect(await masters.run(lock.mutex('key', { signal: AbortSignal.abort() }).tryAcquire())).to.not.equal(null);
  });

  it('of acquire without a TTL serves a holder during a drain', async () => {
    const held = lock.mutex('outer').withLock(async () => {
      void lock.close({ drain: 1_000 });
      await lock.acquire(context, 'key');
      return masters.at(0).keyspace.keys();
    });

    expect(await masters.run(held)).to.include('key');
  });

  describe('that has to wait 3 s for its first connection', () => {
    beforeEach(() => masters.at(0).hang(3_000));

    it('counts that time against its timeout', async () => {
      const startedMs = Date.now();

      expect(await errorOf(() => unopened().mutex('busy').acquire({ timeout: 6_000 }))).to.include({
        code: 'LOCK_TIMEOUT',
      });
      expect(Date.now() - startedMs).to.be.within(6_000, 6_100);
    });

    it('outlasts connect_timeout if it is a flight with a longer timeout', async () => {
      expect(await masters.run(singleFlight(unopened(), { timeout: 6_000 })('key', FLIGHT), TTL_MS)).to.equal('value');
    });

    it('ends at its signal', async () => {
      const controller = new AbortController();
      setTimeout(() => controller.abort('cancelled'), 100);
      const { signal } = controller;
      const calls = [unopened().mutex('key').acquire({ signal }), singleFlight(unopened(), { signal })('key', FLIGHT)];

      expect(await masters.run(Promise.all(calls.map(rejectionOf)), 200)).to.eql(['cancelled', 'cancelled']);
    });
  });
});
