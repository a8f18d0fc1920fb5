import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import type { Lease, Locker, RedisLock } from '../../../lib';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { RESERVATION_MS, RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { tokenFactory } from '../../../lib/protocol/token';
import { addressesOf, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';

const RETRY_MS = 400;
/** The three default retries last 1.2 s. The holders keep changing for twice as long. */
const CHANGES = 24;
const CHANGE_INTERVAL_MS = 100;
/** Successive groups of readers hold the lock for the same total time. */
const GROUPS = 10;
const GROUP_MS = (CHANGES * CHANGE_INTERVAL_MS) / GROUPS;

const outcomeOf = (call: Promise<Lease>): Promise<unknown> =>
  call.then(
    async (lease) => (await lease.release()).kind,
    (error: { readonly code?: string }) => error.code,
  );

for (const target of ['3 masters', 'memory://'] as const) {
  describe(`A caller without a timeout, on ${target}`, () => {
    const masters = useMasters(target === 'memory://' ? 0 : 3);
    const locks = useLocks();
    const open = locks.opener(
      () => ({ connections: masters.length === 0 ? [{ uri: 'memory://moving' }] : addressesOf(masters) }),
      { ...GENEROUS_TIMEOUTS, retry_timeout: RETRY_MS },
    );
    const readers = async (count: number): Promise<readonly Lease[]> => {
      const { read } = (await open()).readWriteLock('prices', { ttl: 60_000 });
      return Promise.all(Array.from({ length: count }, () => read.acquire({ timeout: 60_000 })));
    };
    const prices = async (): Promise<ReturnType<RedisLock['readWriteLock']>> => (await open()).readWriteLock('prices');

    // With many readers, the key uses a reader index instead of a list, so test both forms.
    for (const staying of [2, 40]) {
      it(`keeps waiting while readers leave one by one, down to ${staying}`, async () => {
        const [writer, reader, leases] = [await prices(), await prices(), await readers(CHANGES + staying)];
        const writing = outcomeOf(writer.write.acquire());
        // This reader may be queued behind the writer.
        const reading = pause(CHANGE_INTERVAL_MS).then(() => outcomeOf(reader.read.acquire()));
        for (const lease of leases.slice(staying)) await pause(CHANGE_INTERVAL_MS).then(() => lease.release());
        await Promise.all(leases.map((lease) => lease.release()));

        expect([await writing, await reading]).to.eql(['released', 'released']);
      });

      it(`keeps waiting while groups of ${staying} readers alternate with short writers`, async () => {
        const hosts = await Promise.all(Array.from({ length: GROUPS }, prices));
        const [last, first] = [await prices(), await (await prices()).write.acquire({ timeout: 60_000 })];
        const calls: Promise<unknown>[] = [];
        for (const { read, write } of hosts) {
          calls.push(write.withLock(async () => {}, { timeout: 60_000 }));
          // Calls that arrive at the same moment may be queued in either order.
          await pause(10);
          for (let index = 0; index < staying; index += 1)
            calls.push(read.withLock(() => pause(GROUP_MS), { timeout: 60_000 }));
          await pause(10);
        }
        await first.release();
        const outcome = await outcomeOf(last.write.acquire());
        await Promise.all(calls);

        expect(outcome).to.equal('released');
      });

      it(`gives up while the same ${staying} readers stay, even if they renew`, async () => {
        const leases = await readers(staying);
        let outcome: unknown;
        void outcomeOf((await prices()).write.acquire()).then((result) => (outcome = result));
        for (let index = 0; outcome === undefined; index += 1)
          await pause(20).then(() => leases[index % staying]?.extend(60_000));

        expect(outcome).to.equal('LOCK_TIMEOUT');
      });
    }

    for (const [busy, held] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      it(`gives up while one holder keeps the key ${held}, although the key ${busy} moves from host to host`, async () => {
        const [first, second, caller] = await Promise.all([open(), open(), open()]);
        await first.mutex(held).acquire({ timeout: 60_000 });
        let outcome: unknown;
        void outcomeOf(caller.mutex(['a', 'b']).acquire()).then((ended) => (outcome = ended));
        const keepLocking = async (host: RedisLock): Promise<void> => {
          for (let round = 0; round < 4 * CHANGES && outcome === undefined; round += 1)
            await host.mutex(busy).withLock(() => pause(CHANGE_INTERVAL_MS), { timeout: 60_000 });
        };
        await Promise.all([keepLocking(first), keepLocking(second)]);

        expect(outcome).to.equal('LOCK_TIMEOUT');
      });
    }

    it('does not wait for a concurrent call if retries is 0', async () => {
      const mutex = (await open({ retries: 0 })).mutex('job');
      const calls = await Promise.allSettled([1, 2, 3].map(() => mutex.withLock(() => pause(CHANGE_INTERVAL_MS))));

      expect(calls.map(({ status }) => status)).to.eql(['fulfilled', 'rejected', 'rejected']);
    });

    it('keeps waiting while one permit moves from host to host, although the other holder stays', async () => {
      const hosts = await Promise.all(Array.from({ length: CHANGES }, () => open()));
      const staying = await (await open()).semaphore('exports', 2).acquire();
      const calls = hosts.map((host) => host.semaphore('exports', 2).withLock(() => pause(CHANGE_INTERVAL_MS, 'done')));
      const outcomes = await Promise.allSettled(calls);
      await staying.release();

      expect(outcomes.filter(({ status }) => status === 'rejected')).to.eql([]);
    });
  });
}

describe('A caller without a timeout that finds the key reserved for another waiter', () => {
  const masters = useMasters(3);
  const locks = useLocks();
  const open = locks.opener(masters, { retry_timeout: CHANGE_INTERVAL_MS });
  const reserve = (keys: readonly string[], ms: number): Promise<unknown> =>
    Promise.all(
      masters.flatMap((master) => keys.map((key) => master.command('SET', key, `${RESERVED_PREFIX}another`, 'PX', ms))),
    );

  /**
   * Keeps reserving the keys while `locker` waits. When distant waiters hold the lock only briefly, the key is reserved
   * much of the time, so a caller may never see a holder. A reservation must therefore count as progress.
   */
  const outcomeAmongWaiters = async (locker: Locker<Lease>, keys: readonly string[]): Promise<unknown> => {
    await reserve(keys, RESERVATION_MS);
    let isOver = false;
    const outcome = outcomeOf(locker.acquire()).finally(() => (isOver = true));
    for (let round = 0; round < CHANGES && !isOver; round += 1)
      await reserve(keys, RESERVATION_MS).then(() => pause(40));
    return outcome;
  };

  it('keeps waiting for a mutex that is always reserved for the next waiter', async () => {
    expect(await outcomeAmongWaiters((await open()).mutex('key'), ['key'])).to.equal('released');
  });

  it('keeps waiting as a reader too', async () => {
    expect(await outcomeAmongWaiters((await open()).readWriteLock('key').read, ['key'])).to.equal('released');
  });

  it('keeps waiting for a reserved permit, although the holder of the other permit stays', async () => {
    const keys = [permitKey('key', 1)];
    await reserve(keys, 60_000);
    await (await open()).semaphore('key', 2).acquire({ timeout: 60_000 });

    expect(await outcomeAmongWaiters((await open()).semaphore('key', 2), keys)).to.equal('released');
  });

  it('gives up on a foreign value that only starts like a reservation', async () => {
    await Promise.all(masters.map((master) => master.command('SET', 'key', `${RESERVED_PREFIX}page2`)));

    expect(await outcomeOf((await open()).mutex('key').acquire({ signal: AbortSignal.timeout(20_000) }))).to.equal(
      'LOCK_TIMEOUT',
    );
  });

  it('keeps waiting while the key is reserved for a multi-key waiter', async () => {
    const mutex = (await open()).mutex('key');
    await reserve(['key'], 4 * RESERVATION_MS);

    expect(await outcomeOf(mutex.acquire())).to.equal('released');
  });
});

describe("A caller without a timeout, after one of the holders' masters has died", () => {
  const masters = useMasters(3);
  const locks = useLocks();

  it('gives up on two keys that each remain on a different master', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    for (const [index, key] of ['a', 'b'].entries())
      await masters[index]?.command('SET', key, tokenFactory('other')(), 'PX', 60_000);
    await masters[2]?.kill();
    const call = lock.mutex(['a', 'b']).acquire({ signal: AbortSignal.timeout(20_000) });

    expect(await outcomeOf(call)).to.equal('LOCK_TIMEOUT');
  });
});
