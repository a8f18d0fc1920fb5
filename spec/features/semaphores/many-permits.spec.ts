import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { EXHAUSTED_INFIX } from '../../../lib/protocol/constants';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = LONG;
const PERMITS = 60;
const WAIT_FOR_PERMIT = { places: PERMITS, timeout: TTL_MS } as const;
const ATTEMPTS = 20;
const PROLONG_SCAN_RESULT = `
local keys = redis.call('keys', '*${EXHAUSTED_INFIX}${PERMITS}')
for _, key in ipairs(keys) do redis.call('pexpire', key, ${LONG}) end
return #keys`;

describe('A semaphore with many permits', () => {
  const masters = useMasters(3);
  const locks = useLocks();
  const open = locks.opener(masters);
  const fill = (lock: RedisLock, count: number) =>
    Promise.all(Array.from({ length: count }, () => lock.acquireLease(null, 'uploads', TTL_MS, WAIT_FOR_PERMIT)));
  const attempt = (lock: RedisLock) => lock.tryAcquireLease(null, 'uploads', TTL_MS, { places: PERMITS });
  /** Counts how often the masters have checked the expiry of a permit. */
  const countPttlCalls = async (): Promise<number> => {
    const stats = await Promise.all(masters.map((master) => master.command('INFO', 'commandstats')));
    return stats.reduce<number>(
      (sum, info) => sum + Number(/cmdstat_pttl:calls=(\d+)/.exec(String(info))?.[1] ?? 0),
      0,
    );
  };

  it('is scanned once when it is full, and not once for each caller', async () => {
    const [lock, other] = [await open(), await open()];
    await fill(lock, PERMITS);
    // A master keeps the result of a scan for only 50 ms, so on a busy machine each attempt would rightly scan again.
    await until(async () => {
      expect(await attempt(other)).to.equal(null);
      const counts = await Promise.all(masters.map((master) => master.command('EVAL', PROLONG_SCAN_RESULT, 0)));
      return counts.every((count) => count === 1);
    }, 'each master has the result of a scan');
    const before = await countPttlCalls();
    for (let count = 0; count < ATTEMPTS; count += 1) expect(await attempt(other)).to.equal(null);

    expect(await countPttlCalls()).to.be.below(before + masters.length * 2 * ATTEMPTS);
  });

  it('grants each free permit, whether it was released or deleted', async () => {
    const [lock, other] = [await open(), await open()];
    const leases = await fill(lock, PERMITS);
    for (const lease of leases.slice(0, 30)) {
      expect(await attempt(other)).to.equal(null);
      await lease.release();
      expect(await attempt(other)).not.to.equal(null);
    }
    for (const master of masters) await master.command('DEL', permitKey('uploads', 7));

    await until(async () => (await attempt(other)) !== null, 'the deleted permit is granted');
    expect(await attempt(other)).to.equal(null);
  });

  it('grants a permit whose TTL was shortened to a waiter', async () => {
    const [lock, other] = [await open(), await open()];
    const [first] = await fill(lock, PERMITS);
    expect(await attempt(other)).to.equal(null);
    await first?.release({ keepFor: 100 });

    await other.acquireLease(null, 'uploads', TTL_MS, { places: PERMITS, timeout: 10_000 });
  });

  it('is not confused with a lock that has a similar name', async () => {
    const [lock, other] = [await open(), await open()];
    const names = ['uploads places', 'uploads readers'];
    for (const name of names) await lock.acquireLock(null, name, TTL_MS, TTL_MS);
    const waiting = names.map((name) => other.acquireLock(null, name, TTL_MS, TTL_MS));
    await until(() => other.getStatus().waiters === names.length, 'callers wait for the locks');
    const leases = await fill(lock, PERMITS);
    await Promise.all(leases.map((lease) => lease.release()));
    for (const name of names) await lock.releaseLock(null, name);

    await Promise.all(waiting);
  });
});
