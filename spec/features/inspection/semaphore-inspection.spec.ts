import { expect } from 'chai';
import { permitKey, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { tokenFactory } from '../../../lib/protocol/token';
import { DEFAULT_TTL_MS, LONG, useLocks, useMasters } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { until } from '../../support/until';

for (const size of [1, 3]) {
  describe(`Inspecting and releasing a semaphore on ${size === 1 ? 'one master' : `${size} masters`}`, () => {
    const locks = useLocks(DEFAULT_TTL_MS);
    const masters = useMasters(size);
    const open = locks.opener(masters, { key_prefix: 'app:' });

    for (const total of [2, 5, 1_000]) {
      it(`shows the holders and the free permits of a semaphore of ${total}`, async () => {
        for (const owner of ['web-1', 'web-2']) await (await open({ owner })).semaphore('reports', total).acquire();
        const { isHeld, holders, permits } = await (await open({ owner: 'operator' })).inspect('reports');

        expect({ isHeld, permits }).to.deep.equal({ isHeld: true, permits: { total, free: total - 2 } });
        expect(holders.map(({ owner }) => owner)).to.have.members(['web-1', 'web-2']);
      });
    }

    it('releases all permits by force, and a waiter gets one', async () => {
      const [holder, waiter, operator] = [
        await open({ owner: 'holder' }),
        await open({ owner: 'waiter' }),
        await open({ owner: 'operator' }),
      ];
      const reports = holder.semaphore('reports', 2);
      const leases = [await reports.acquire(), await reports.acquire()];
      const waiting = waiter.semaphore('reports', 2).acquire({ timeout: LONG });
      await until(async () => (await operator.inspect('reports')).waiters.length === 1, 'the waiter is queued');

      expect((await operator.forceRelease('reports')).map(({ owner }) => owner)).to.eql(['holder', 'holder']);
      expect((await waiting).isValid()).to.equal(true);
      for (const lease of leases) expect((await lease.release()).kind).to.equal('lost');
    });

    it('lists and releases more permits than fit into one batch', async () => {
      const count = 110;
      const lock = await open();
      const reports = lock.semaphore('reports', count, { ttl: LONG });
      for (let held = 0; held < count; held += 1) await reports.acquire();

      expect(new Set((await lock.list()).map(({ key }) => key))).to.have.lengthOf(count);
      expect(await lock.forceRelease('reports')).to.have.lengthOf(count);
      expect((await lock.inspect('reports')).isHeld).to.equal(false);
    });

    it('prefers a held mutex with the same key, and leaves the permits alone when it releases that', async () => {
      const [first, second] = [await open({ owner: 'mutex' }), await open({ owner: 'semaphore' })];
      await first.mutex('reports').acquire();
      const permit = await second.semaphore('reports', 2).acquire();

      expect(await first.inspect('reports')).not.to.have.property('permits');
      expect((await first.forceRelease('reports')).map(({ owner }) => owner)).to.eql(['mutex']);
      expect((await permit.release()).kind).to.equal('released');
    });

    it('finds a semaphore that is named after a key with other data, and keeps the data @real-masters', async () => {
      const lock = await open({ owner: 'web-1' });
      await Promise.all(masters.map((master) => master.command('SET', 'app:reports', 'data')));
      await lock.semaphore('reports', 2).acquire();

      expect((await lock.inspect('reports')).permits).to.deep.equal({ total: 2, free: 1 });
      expect(await lock.forceRelease('reports')).to.have.lengthOf(1);
      for (const master of masters) expect(await master.command('GET', 'app:reports')).to.equal('data');
    });

    if (size === 1) return;
    it('counts the permits on a master that has a leftover of a mutex with the same key', async () => {
      const [first, second] = masters;
      const token = tokenFactory('web-1')(semaphoreOf(3));
      for (const master of [first, second])
        await master?.command('SET', permitKey('app:reports', 2), token, 'PX', LONG);
      await first?.command('SET', 'app:reports', tokenFactory('web-2')(), 'PX', LONG);
      const operator = await open({ owner: 'operator' });
      await untilReady(operator);

      expect(await operator.inspect('reports')).to.deep.include({ isHeld: true, permits: { total: 3, free: 2 } });
      expect((await operator.forceRelease('reports')).map(({ masters }) => masters.length)).to.eql([2]);
    });

    it('counts a permit as free if only a minority records a holder', async () => {
      await masters[0]?.command('SET', permitKey('app:reports', 2), tokenFactory('web-1')(semaphoreOf(3)), 'PX', LONG);
      const { isHeld, permits } = await (await open({ owner: 'operator' })).inspect('reports');

      expect({ isHeld, permits }).to.deep.equal({ isHeld: false, permits: { total: 3, free: 3 } });
    });
  });
}
