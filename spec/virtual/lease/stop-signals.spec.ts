import { EventEmitter, once } from 'node:events';
import { expect } from 'chai';
import { campaign, isRefusal, type Lease, type Locker, oncePer } from '../../../lib';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground, rejectionOf } from '../../support/waiting';

const TTL_MS = 2_000;

describe('A lease with stopOn', () => {
  const masters = useVirtualMasters();
  const options = { ttl: TTL_MS, logger: { warn(): void {} } };

  it('stays valid and renewed after the stop, until it is released', async () => {
    const [lock, stop] = [await masters.open(options), new AbortController()];
    const lease = await masters.run(lock.mutex('key', { stopOn: stop.signal }).acquire());
    const { signal } = lease;
    stop.abort();
    await masters.advance(3 * TTL_MS);

    expect([signal.aborted, lease.isValid(), hasKey(masters.at(0), 'key')]).to.eql([true, true, true]);
    expect(await masters.run(lease.release())).to.include({ kind: 'released' });
  });

  it('notices during a stall that the lease of its stop signal has expired, at any depth', async () => {
    const lock = await masters.open(options);
    let lease = await masters.run(lock.mutex('outermost').acquire());
    for (let depth = 0; depth < 50; depth++)
      lease = await masters.run(lock.mutex(`inner/${depth}`, { ttl: GUARD_MS, stopOn: lease.signal }).acquire());
    const { signal } = lease;
    masters.suspendHost(TTL_MS);

    expect([signal.aborted, lease.isValid()]).to.eql([true, true]);
    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });

  it('reads the stop signal once for each level of a recursion that re-enters two locks in turn', async () => {
    const [lock, stop] = [await masters.open(options), new AbortController()];
    let lease = await masters.run(lock.mutex('key/1', { stopOn: stop.signal }).acquire());
    for (let depth = 0; depth < 20; depth++)
      lease = await masters.run(lock.mutex(`key/${depth % 2}`).acquire({ within: lease, stopOn: lease.signal }));
    let readCount = 0;
    Object.defineProperty(stop.signal, 'aborted', { get: () => void (readCount += 1) });

    expect(lease.signal.aborted).to.equal(false);
    expect(readCount).to.be.within(1, 20);
  });

  it('ends the pause of a job during an outage', async () => {
    const [lock, stop] = [await masters.open(options), new AbortController()];
    for (const server of masters.all) server.crash();
    await masters.advance(100);
    const job = inBackground(oncePer(lock.mutex('job', { stopOn: stop.signal }), 10 * GUARD_MS, () => 'ran'));
    await masters.advance(100);
    stop.abort();

    expect(await masters.run(rejectionOf(job), 10)).to.include({ code: 'STOPPED' });
  });

  it('rejects the first call of a stopped batch only when all of its grants are released', async () => {
    masters.setRoundTrips(20, 20, 20);
    const [lock, stop] = [await masters.open(options), new AbortController()];
    await masters.run(lock.mutex('busy').acquire());
    const batch = ['busy', 'free'].map((key) => inBackground(lock.mutex(key).acquire({ stopOn: stop.signal })));
    await masters.advanceUntil(() => hasKey(masters.at(0), 'free'));
    stop.abort();

    expect(await masters.run(rejectionOf(Promise.all(batch)))).to.include({ code: 'STOPPED' });
    expect(masters.all.filter((server) => hasKey(server, 'free'))).to.have.lengthOf.below(2);
    expect(lock.getStatus().waiters).to.equal(0);
  });
});

describe('A job that close ends before its start counts as refused', () => {
  const masters = useVirtualMasters();

  it('while it claims the run', async () => {
    masters.setRoundTrips(20, 20, 20);
    const lock = await masters.open({ logger: { warn(): void {} } });
    const job = inBackground(oncePer(lock.mutex('job'), GUARD_MS, () => 'ran'));
    await masters.advanceUntil(() => hasKey(masters.at(0), 'job redlock:once'));
    const closed = lock.close();

    expect(isRefusal(await masters.run(rejectionOf(job)), 'CLOSED')).to.equal(true);
    await masters.run(closed);
  });

  it('while it pauses in an outage', async () => {
    const lock = await masters.open({ logger: { warn(): void {} } });
    for (const server of masters.all) server.crash();
    const job = inBackground(oncePer(lock.mutex('job'), 10 * GUARD_MS, () => 'ran'));
    await masters.advance(200);
    const closed = lock.close();

    expect(isRefusal(await masters.run(rejectionOf(job)), 'CLOSED')).to.equal(true);
    await masters.run(closed);
  });
});

describe('A callback that takes its argument for a signal sees the end of', () => {
  const masters = useVirtualMasters();
  const calls: Readonly<Record<string, (mutex: Locker, work: (argument: object) => unknown) => Promise<unknown>>> = {
    'a lease': (mutex, work) => mutex.withLock(work),
    'a nested lease': (mutex, work) => mutex.withLock((within: Lease) => mutex.withLock(work, { within })),
    'a leadership': (mutex, work) => campaign(mutex, work),
  };

  for (const [name, call] of Object.entries(calls)) {
    it(name, async () => {
      const lock = await masters.open({ ttl: TTL_MS, logger: { warn(): void {} } });
      const seen: unknown[] = [];
      const work = (signal: Partial<AbortSignal>): never => {
        seen.push(signal.aborted);
        masters.suspendHost(TTL_MS);
        seen.push(signal.aborted, Object.keys(signal).includes('aborted'));
        throw new Error('ended');
      };

      await masters.run(rejectionOf(call(lock.mutex('key'), work)), GUARD_MS);
      expect(seen).to.eql([false, true, false]);
    });

    it(`${name} in a function of Node.js to which it passes that argument`, async () => {
      const lock = await masters.open({ ttl: TTL_MS, logger: { warn(): void {} } });
      const work = async (argument: object): Promise<never> => {
        const waiting = once(new EventEmitter(), 'never', { signal: argument as AbortSignal });
        await lock.forceRelease('key');
        throw new Error('ended', { cause: await rejectionOf(waiting) });
      };

      const error = await masters.run(rejectionOf(call(lock.mutex('key'), work)), GUARD_MS);
      expect(error).to.nested.include({ 'cause.name': 'AbortError', 'cause.cause.code': 'LOCK_LOST' });
    });
  }
});
