import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { MAX_RESERVATION_MS } from '../../../lib/protocol/constants';
import { takeFromYoungerList } from '../../support/crossedReservations';
import { existsOnAll, LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { acquireEverywhere, inBackground, NO_POLLING, rejectionOf, untilWaiting } from '../../support/waiting';

for (const size of [1, 3]) {
  describe(`A list of two keys, on ${size} masters`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    const open = locks.opener(masters, { ...NO_POLLING, ttl: LONG });
    const setEverywhere = (...args: (string | number)[]): Promise<unknown> =>
      Promise.all(masters.map((master) => master.command('SET', ...args)));

    it('takes its other key from a younger list, whose reservation is not listed as a lock @real-masters', async () => {
      const lock = await open();

      await takeFromYoungerList(lock, await open(), masters, async () => {
        expect((await lock.list({ pattern: '*' })).map(({ key }) => key)).to.deep.equal(['crossed:a']);
      });
    });

    it('is told which key is busy, and whether it is held or reserved @real-masters', async () => {
      const lock = await open({ key_prefix: 'app:', owner: 'billing' });
      const messageFor = async (...keys: string[]): Promise<string> =>
        String(await rejectionOf(lock.mutex(keys).acquire({ timeout: 0 })));
      await lock.mutex('c').acquire();
      await setEverywhere('app:b', 'next:+subscribed0 waiter', 'PX', MAX_RESERVATION_MS);

      expect(await messageFor('b', 'a')).to.contain('key "b" is reserved for a waiter');
      expect(await messageFor('d', 'c')).to.contain('key "c" is held by billing');
    });

    const OCCUPANTS: Record<string, (lock: RedisLock) => Promise<unknown>> = {
      'a holder': (lock) => lock.mutex('b').acquire(),
      'a reader': (lock) => lock.readWriteLock('b').read.acquire(),
      'a kept lock': async (lock) => (await lock.mutex('b').acquire()).release({ keepFor: LONG }),
      'data that begins like a reservation @real-masters': () => setEverywhere('b', 'next:page'),
      'such data with an expiry @real-masters': () => setEverywhere('b', 'next:page', 'PX', LONG),
    };
    for (const [occupant, occupy] of Object.entries(OCCUPANTS)) {
      it(`leaves its other key to ${occupant}, although a younger list waits for that key`, async () => {
        const [holder, older, younger] = [await open(), await open(), await open()];
        const readValues = (): Promise<unknown[]> => Promise.all(masters.map((master) => master.command('GET', 'b')));
        await acquireEverywhere(holder, masters, 'a');
        await occupy(holder);
        await until(() => existsOnAll(masters, 'b'), 'every master has b');
        const values = await readValues();
        void inBackground(older.mutex(['a', 'b']).acquire({ timeout: LONG }));
        await untilWaiting(masters, 'a');
        void inBackground(younger.mutex(['b', 'c']).acquire({ timeout: LONG }));
        await untilWaiting(masters, 'b');
        await holder.releaseLock(null, 'a');
        await untilWaiting(masters, 'b', 2);

        expect(await readValues()).to.deep.equal(values);
      });
    }
  });
}
