import { inspect } from 'node:util';
import { expect } from 'chai';
import { oncePer, RedisLock, singleFlight } from '../../../lib';
import { INDIRECTIONS } from '../../support/indirections';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';

for (const [title, indirect] of Object.entries(INDIRECTIONS)) {
  describe(`A RedisLock behind ${title}`, () => {
    const masters = useMasters(1);
    const create = useLocks().creator(masters, { ttl: LONG });

    it('is configured, opened and closed together with the original', async () => {
      const original = create();
      const lock = indirect(original);
      const warnings: string[] = [];
      lock.configure({ connections: addressesOf(masters), options: { ...GENEROUS_TIMEOUTS, key_prefix: 'app:' } });
      lock.setReferences(collectWarnings(warnings));
      await lock.open();
      await lock.acquireLock(null, 'a', LONG, 0);

      expect([original.isOpen(), lock.isReady(), lock.getStatus().held]).to.eql([true, true, 1]);
      expect(await masters[0]?.command('EXISTS', 'app:a')).to.equal(1);
      await lock.close();
      expect(original.isOpen()).to.equal(false);
      expect(warnings.join()).to.include('close()');
    });

    it('opens on first use, and shows and removes holders', async () => {
      const lock = indirect(create());
      await lock.mutex('a').acquire();

      expect((await lock.inspect('a')).isHeld).to.equal(true);
      expect(await lock.list()).to.have.lengthOf(1);
      expect(await lock.forceRelease('a')).to.have.lengthOf(1);
    });

    it('serves a hand-over and the recipes', async () => {
      const lock = indirect(create());
      const adopted = await lock.adoptLease((await lock.mutex('a').acquire()).handOver());

      expect(adopted.isValid()).to.equal(true);
      expect(await oncePer(lock.mutex('job'), LONG, () => 'done')).to.equal('done');
      expect(await singleFlight(lock)('price', { get: () => null, compute: () => 42 })).to.equal(42);
    });

    it('prints no password', () => {
      const lock = indirect(new RedisLock('redis://:hunter2@redis.test'));

      expect(inspect(lock, { depth: 20, showHidden: true, showProxy: true })).not.to.match(/hunter2|redis\.test/);
    });
  });
}
