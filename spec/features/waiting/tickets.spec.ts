import { expect } from 'chai';
import { stub } from 'sinon';
import type { RedisLock } from '../../../lib';
import { GuardStore } from '../../../lib/admission/GuardStore';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { toMasterTime } from '../../../lib/protocol/guardScripts';
import { encodeWaitTime } from '../../../lib/protocol/waitQueue';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { SentinelServer } from '../../support/SentinelServer';
import { startServers } from '../../support/masters';
import { until } from '../../support/until';
import { inBackground } from '../../support/waiting';
import { firstScoreOn, untilSameScore } from './scores';

const QUEUE = 'redlock:waiting:key';

describe('The ticket of a waiter', () => {
  const locks = useLocks();
  const masters = useMasters(3, startServers);
  const open = locks.opener(masters);

  /** Lets the holder take the lock on every master, and the waiter queue behind it. */
  async function contend(
    holder: RedisLock,
    waiter: RedisLock,
    keys: readonly string[],
    held = {},
    wanted = held,
  ): Promise<void> {
    await holder.acquireLease(null, 'key', LONG, held);
    await until(async () => (await holder.inspect('key')).holders[0]?.masters.length === 3, 'all have the lock');
    void inBackground(waiter.acquireLease(null, keys, LONG, { timeout: LONG, ...wanted }));
  }
  const readScores = (): Promise<readonly number[]> =>
    Promise.all(masters.map((master) => firstScoreOn(master, QUEUE)));

  for (const [kind, keys, held, wanted] of [
    ['a mutex', ['key'], {}, {}],
    ['a read lock', ['key'], {}, { shared: true }],
    ['a permit', ['key'], { places: 1 }, { places: 1 }],
    ['several keys', ['free', 'key'], {}, {}],
  ] as const) {
    it(`gives a wait for ${kind} the same score on every master`, async () => {
      await contend(await open(), await open(), keys, held, wanted);
      await untilSameScore(readScores);
    });
  }

  it('gives a wait the same score in every Sentinel group', async () => {
    const groups = masters.map(({ port }, index) => ({ name: `group${index}`, port, quorum: 2 }));
    const sentinel = await SentinelServer.start(groups);
    try {
      const connections = groups.map(({ name }) => ({ sentinels: [`127.0.0.1:${sentinel.port}`], master_name: name }));
      await contend(await locks.open({ connections }), await locks.open({ connections }), ['key']);
      await untilSameScore(readScores);
    } finally {
      await sentinel.stop();
    }
  });

  it("follows the host's clock as far as the reading of a master allows", () => {
    const { timeOrigin } = performance;
    const corrections = [0, 200, -200].map((leadMs) => {
      const time = { sentMs: 0, clockMs: timeOrigin + 5 + leadMs, receivedMs: 10 };
      return Math.round(toMasterTime({ time }, 0) - timeOrigin);
    });
    expect(corrections).to.eql([0, 195, -194]);
  });

  it("follows the median of the masters' clocks", async () => {
    const masterSet = (await open())[LIFECYCLE].session?.masterSet;
    const readings = [5_000, 90_000, 1_000].map((clockMs) => ({
      record: { time: { clockMs, sentMs: 0, receivedMs: 0 } },
    }));
    const getter = stub(GuardStore.prototype, 'readings').get(() => readings);
    try {
      expect(masterSet?.toMastersTime(0)).to.be.closeTo(5_000, 1);
    } finally {
      getter.restore();
    }
  });

  it('is left out if fake timers have made it NaN', () => {
    const entry = { waiterId: 'a', startedMs: 0, ticketMs: NaN, queueTtlMs: LONG, reserveMs: 0, slowHolderId: '' };
    expect(encodeWaitTime(entry)).to.be.a('number');
  });
});
