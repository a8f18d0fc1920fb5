/** A semaphore must keep its permits in use although a round trip takes a tenth of the hold, and starve no host. */
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { sleep } from '../../../lib/runtime/sleep';
import { callPartner } from '../../support/callPartner';
import { SEED } from '../../support/seed';
import { useVirtualMasters } from '../../support/virtualMasters';
import { inBackground } from '../../support/waiting';

/** That of the virtual masters, whose clock rounds each message up to a whole millisecond. */
const ROUND_TRIP_MS = 9;
const HOLD_MS = 10 * ROUND_TRIP_MS;
const MINUTE_MS = 60_000;

describe('A semaphore on distant masters', () => {
  const masters = useVirtualMasters();

  for (const [permits, hostCount, masterCount] of [
    [50, 2, 1],
    [30, 4, 3],
    [80, 3, 1],
  ] as const) {
    it(`serves steady calls for ${permits} permits from ${hostCount} hosts on ${masterCount} masters`, async () => {
      const hosts: RedisLock[] = [];
      while (hosts.length < hostCount) hosts.push(await masters.open({}, masterCount));
      const traffic = { seed: SEED, count: 30 * permits, permits, load: 0.72, holdMs: HOLD_MS, timeout: 5 * HOLD_MS };

      const service = await masters.run(callPartner(hosts, traffic), MINUTE_MS);

      expect(service.servedCount).to.equal(traffic.count);
      expect(service.medianWaitMs).to.be.below(2 * ROUND_TRIP_MS);
      expect(service.mostHolders).to.be.at.most(permits);
    });
  }

  /** Keeps more calls waiting than there are permits, until the host is closed. Returns a count of the served calls. */
  function startBacklog(host: RedisLock, permits: number): { servedCount: number } {
    const backlog = { servedCount: 0 };
    const work = (): Promise<void> => {
      backlog.servedCount += 1;
      return sleep(HOLD_MS * (0.5 + Math.random()));
    };
    const repeat = (): Promise<unknown> =>
      host.semaphore('partner', permits, { timeout: MINUTE_MS }).withLock(work).then(repeat);
    for (let count = 0; count < 2 * permits; count += 1) void inBackground(repeat());
    return backlog;
  }

  it('keeps nine tenths of its permits busy for a single host with a backlog', async () => {
    const [permits, turns] = [100, 15];
    const backlog = startBacklog(await masters.open({}, 1), permits);
    await masters.advance(5 * HOLD_MS);
    backlog.servedCount = 0;

    await masters.advance(turns * (HOLD_MS + ROUND_TRIP_MS));

    expect(backlog.servedCount).to.be.above(0.9 * permits * turns);
  });

  for (const permits of [20, 60]) {
    it(`serves a host without notifications beside one with a backlog, with ${permits} permits`, async () => {
      const polling = await masters.open({ notify: false }, 1);
      startBacklog(await masters.open({}, 1), permits);
      await masters.advance(10 * HOLD_MS);

      const calls = Array.from({ length: 5 }, async (_, index) => {
        await sleep(4 * HOLD_MS * index);
        return polling.semaphore('partner', permits, { timeout: 5_000 }).withLock(() => 'served');
      });

      expect(await masters.run(Promise.all(calls), MINUTE_MS)).to.eql(calls.map(() => 'served'));
    });
  }
});
