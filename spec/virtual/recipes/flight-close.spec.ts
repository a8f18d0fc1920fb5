/** How long `close` leaves the lock to a flight that is still computing. */
import { expect } from 'chai';
import { type RedisLock, singleFlight } from '../../../lib';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import { type Gate, gate } from '../../support/gate';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';

describe('A flight whose computation outlasts close', () => {
  let computation: Gate;
  afterEach(() => computation.open());
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let warnings: string[];
  beforeEach(async () => {
    computation = gate();
    warnings = [];
    masters.disguiseTimers();
    lock = await masters.open({ ttl: GUARD_MS, logger: { warn: (text: string) => warnings.push(text) } });
  });

  const isLocked = (key: string): boolean => masters.all.some((master) => hasKey(master, key));

  async function startFlights(count: number): Promise<readonly string[]> {
    const keys = Array.from({ length: count }, (_, index) => `token-${index}`);
    const flight = singleFlight(lock);
    for (const key of keys) void flight(key, { get: () => null, compute: () => computation.passed });
    await masters.advance(1_000);
    expect(lock.getStatus().held).to.equal(count);
    return keys.map((key) => `${key}/flight`);
  }

  for (const drain of [0, 2_000]) {
    it(`keeps its lock for half a second after a drain of ${drain} ms, and no longer`, async () => {
      const [key = ''] = await startFlights(1);
      const closed = lock.close({ drain });
      await masters.advance(drain + 490);
      expect(isLocked(key)).to.equal(true);
      await masters.run(closed);

      expect(isLocked(key)).to.equal(false);
      expect(warnings).to.deep.equal([]);
    });
  }

  it('is not reported as left to expire if there are more flights than rounds', async () => {
    const keys = await startFlights(MAX_CONCURRENT_ROUNDS + 10);
    await masters.run(lock.close());

    expect(keys.filter(isLocked)).to.deep.equal([]);
    expect(warnings).to.deep.equal([]);
  });

  it('does not take the lock of another holder with it', async () => {
    await startFlights(1);
    await masters.run(lock.mutex('account').acquire());
    await masters.run(lock.close());

    expect(isLocked('account')).to.equal(true);
    expect(warnings.join()).to.include('leaves the lock "account" to expire');
  });
});
