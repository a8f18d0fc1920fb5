/** A script that awaits a batch with `Promise.all` exits at the first rejection. No grant may be left by then. */
import { expect } from 'chai';
import type { Locker } from '../../../lib';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground, rejectionOf } from '../../support/waiting';

const NODE_TIMEOUT_MS = 500;
const OPTIONS = { ttl: GUARD_MS, timeout: GUARD_MS, autoRenew: false } as const;

describe('Calls that share a signal', () => {
  const masters = useVirtualMasters();

  function acquireAll(lockers: readonly Locker[], signal: AbortSignal): Promise<unknown> {
    return rejectionOf(Promise.all(lockers.map((locker) => locker.acquire({ signal }))));
  }

  for (const masterCount of [1, 3]) {
    it(`leave no lock on ${masterCount} masters, if one sleeps while the others' rounds are in flight`, async () => {
      const host = await masters.open({}, masterCount);
      await masters.run(host.mutex('busy', OPTIONS).acquire());
      const stop = new AbortController();
      const lockers = ['busy', 'a', 'b'].map((key) => host.mutex(key, OPTIONS));
      const holdersOf = (key: string): number => masters.all.filter((server) => hasKey(server, key)).length;
      const rejection = acquireAll(lockers, stop.signal);
      await masters.advanceUntil(() => holdersOf('a') === Math.ceil(masterCount / 2));

      stop.abort();

      expect(await masters.run(rejection)).to.equal(stop.signal.reason);
      for (const key of ['a', 'b']) expect(holdersOf(key), key).to.be.below(masterCount / 2);
    });
  }

  it('end together beside a far master, if the signal fires during their split vote', async () => {
    masters.setRoundTrips(8, 8, 200);
    const host = masters.create({ connect_timeout: GUARD_MS });
    await masters.run(host.open(null), GUARD_MS);
    await masters.advance(GUARD_MS / 5);

    for (const abortMs of [1, 3, 5, 7, 9, 11]) {
      const key = `files ${abortMs}`;
      const second = masters.at(1);
      // The readers cross the release of a writer, and about half of them have a lower id.
      second.keyspace.set(key, '80000000', second.clockMs() + 7);
      const stop = new AbortController();
      const { read } = host.readWriteLock(key, OPTIONS);
      const calls = Array.from({ length: 8 }, () => read.withLock(() => {}, { signal: stop.signal }));
      let pendingCount = calls.length;
      for (const call of calls) void inBackground(call.finally(() => (pendingCount -= 1)));
      await masters.advance(abortMs);

      stop.abort();
      await masters.advanceUntil(() => pendingCount < calls.length);
      await masters.advance(0);

      expect(pendingCount, `calls that outlast the first, after ${abortMs} ms`).to.equal(0);
    }
  });

  it('reject at once beside one hung master of three, if all are sleeping', async () => {
    const host = await masters.open();
    const stop = new AbortController();
    masters.at(2).hang(GUARD_MS / 2);
    await masters.run(host.mutex('busy', OPTIONS).acquire({ signal: stop.signal }));
    const rejection = acquireAll([host.mutex('busy', OPTIONS)], stop.signal);
    await masters.advance(10);

    stop.abort();

    expect(await masters.run(rejection, 1)).to.equal(stop.signal.reason);
  });

  it('keep their own timeouts beside a hung server, as long as the signal has not fired', async () => {
    const host = await masters.open({}, 1);
    const { signal } = new AbortController();
    await masters.run(host.mutex('busy', OPTIONS).acquire());
    masters.at(0).hang(GUARD_MS / 10);
    void inBackground(host.mutex('free', OPTIONS).acquire({ signal }));

    const code = codeOf(host.mutex('busy', OPTIONS).acquire({ signal, timeout: 10 }));

    expect(await masters.run(code, NODE_TIMEOUT_MS / 5)).to.equal('LOCK_TIMEOUT');
  });

  it('wait for a hung server no longer than its round does, and only on the instance that uses it', async () => {
    const [host, otherHost] = [await masters.open({}, 1), await masters.open({}, 1)];
    await masters.run(host.mutex('busy', OPTIONS).acquire());
    await masters.run(otherHost.mutex('other', OPTIONS).acquire());
    const stop = new AbortController();
    masters.at(0).hang(GUARD_MS / 2);
    const rejection = acquireAll([host.mutex('busy', OPTIONS), host.mutex('free', OPTIONS)], stop.signal);
    const otherRejection = acquireAll([otherHost.mutex('other', OPTIONS)], stop.signal);
    await masters.advance(10);

    stop.abort();

    expect(await masters.run(otherRejection, 1)).to.equal(stop.signal.reason);
    expect(await masters.run(rejection, 1.1 * NODE_TIMEOUT_MS)).to.equal(stop.signal.reason);
  });
});
