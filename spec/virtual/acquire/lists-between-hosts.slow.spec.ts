/** The rules of `acquireMulti.lua` for reservations must neither jam the lists of several hosts, nor starve one. */
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { sleep } from '../../../lib/runtime/sleep';
import { bookSeats } from '../../support/bookSeats';
import { useVirtualMasters } from '../../support/virtualMasters';
import { inBackground } from '../../support/waiting';

const MINUTE_MS = 60_000;

describe('Lists of keys from several hosts', () => {
  const masters = useVirtualMasters();

  for (const [seed, hostCount, masterCount] of [
    [1, 3, 3],
    [2, 8, 1],
    [3, 5, 1],
  ] as const) {
    it(`are served under a steady load from ${hostCount} hosts on ${masterCount} masters`, async () => {
      const hosts: RedisLock[] = [];
      while (hosts.length < hostCount) hosts.push(await masters.open({}, masterCount));
      const bookings = { seed, count: 400, gapMs: 55, holdMs: 150, timeout: 5_000 };

      expect(await masters.run(bookSeats(hosts, bookings), MINUTE_MS)).to.equal(bookings.count);
    });
  }

  const use = (host: RedisLock, keys: readonly string[], timeout = MINUTE_MS): Promise<unknown> =>
    host.mutex(keys, { timeout }).withLock(() => sleep(60 + 80 * Math.random()));

  /** Lets another host take the key again and again, until that host is closed. */
  async function keepBusy(key: string, options: object = {}): Promise<void> {
    const host = await masters.open(options, 1);
    const repeat = (): Promise<unknown> => use(host, [key]).then(repeat);
    void inBackground(repeat());
  }

  async function expectTransfersServed(): Promise<void> {
    const teller = await masters.open({}, 1);
    for (let count = 0; count < 6; count += 1) {
      const [result] = await masters.run(Promise.allSettled([use(teller, ['a', 'b'], 2_000)]));
      expect(result.status).to.equal('fulfilled');
    }
  }

  for (const batches of [
    [['a'], ['b']],
    [['a', 'b']],
    [
      ['a', 'x'],
      ['b', 'x'],
    ],
  ]) {
    for (const busyKeys of [[], ['a', 'b']]) {
      it(`take turns with backlogs of older calls for ${batches.join(' and ')}, beside ${busyKeys.length} busy hosts`, async () => {
        for (const key of busyKeys) await keepBusy(key);
        for (const keys of batches) {
          const host = await masters.open({}, 1);
          for (let count = 0; count < 200; count += 1) void inBackground(use(host, keys));
        }

        await expectTransfersServed();
      });
    }
  }

  for (const polledKey of ['a', 'b']) {
    it(`are served behind older calls for "${polledKey}" of hosts that get no notifications`, async () => {
      for (const key of ['a', 'a', 'b', 'b']) await keepBusy(key);
      for (let count = 0; count < 4; count += 1) await keepBusy(polledKey, { notify: false });

      await expectTransfersServed();
    });
  }

  it('are served behind older lists that wait for a key which stays held', async () => {
    void inBackground((await masters.open({}, 1)).mutex('ledger').withLock(() => sleep(MINUTE_MS)));
    for (const key of ['a', 'a', 'b', 'b']) await keepBusy(key);
    for (let count = 0; count < 4; count += 1) void inBackground(use(await masters.open({}, 1), ['b', 'ledger']));

    await expectTransfersServed();
  });
});
