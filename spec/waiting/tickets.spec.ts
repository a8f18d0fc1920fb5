import { expect } from 'chai';
import { toMasterTime } from '../../lib/protocol/guardScripts';
import { ACQUIRE_MUTEX } from '../../lib/protocol/lockKinds';
import { addressesOf, LONG, useLocks, useMasters } from '../support/locks';
import type { Master } from '../support/Master';
import { until } from '../support/until';
import { acquireEverywhere, inBackground, untilWaiting } from '../support/waiting';

async function scoreOn(master: Master): Promise<number> {
  const reply = await master.command('ZRANGE', 'redlock:waiting:key', 0, 0, 'WITHSCORES');
  return Number((reply as unknown[]).flat()[1]);
}

describe('The ticket of a waiter', () => {
  const locks = useLocks();
  const masters = useMasters(3);

  it('gives it the same score on every master', async () => {
    const config = { connections: addressesOf(masters) };
    const [holder, waiter] = [await locks.open(config), await locks.open(config)];
    await acquireEverywhere(holder, masters);
    void inBackground(waiter.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await until(async () => new Set(await Promise.all(masters.map(scoreOn))).size === 1, 'the scores are equal');
  });

  for (const errorMs of [-90_300, 5200]) {
    it(`is corrected by whole seconds if it is off by ${errorMs} ms`, async () => {
      const master = masters[0] ?? expect.fail('no master');
      await master.command('SET', 'key', 'token');
      const beforeMs = Date.now();
      const ticket = (beforeMs + errorMs) * 1000 + 7;
      await master.command('EVAL', ACQUIRE_MUTEX.source, 1, 'key', 'other', 1000, '', 'a', `0 ${ticket}`, LONG, '', '');
      const score = await scoreOn(master);
      expect(score / 1000).to.be.within(beforeMs - 501, Date.now() + 501);
      expect(score % 1_000_000).to.equal(ticket % 1_000_000);
    });
  }

  it("follows the host's clock as far as the reading of a master allows", () => {
    const { timeOrigin } = performance;
    const corrections = [0, 200, -200].map((leadMs) => {
      const time = { sentMs: 0, clockMs: timeOrigin + 5 + leadMs, receivedMs: 10 };
      return Math.round(toMasterTime({ time }, 0) - timeOrigin);
    });
    expect(corrections).to.eql([0, 195, -194]);
  });
});
