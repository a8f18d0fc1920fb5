import { expect } from 'chai';
import { MEMORY_IDS } from '../../../lib/protocol/memoryIds';
import * as scripts from '../../../lib/protocol/scripts';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { bundleOfLastRelease, lastRelease } from '../../upgrades/releasedVersions';

const miss = { get: () => null, compute: () => 42 };

describe('The last release in the same process', () => {
  const locks = useLocks();
  const open = locks.opener(useMasters(1));

  it('runs its own recipes on a current lock', async () => {
    const lock = await open();
    const recipes = lastRelease();

    expect(await recipes.oncePer(lock.mutex('job'), LONG, () => 'done')).to.equal('done');
    expect(await recipes.singleFlight(lock)('price', miss)).to.equal(42);
  });

  for (const creator of ['released', 'current']) {
    it(`shares a memory:// server that the ${creator} version has created`, async () => {
      const uri = `memory://created-by-${creator}`;
      const released = new (lastRelease().RedisLock)(uri);
      const current = locks.create({ connection: { uri } });
      try {
        const [first, second] = creator === 'released' ? [released, current] : [current, released];
        const lease = await first.mutex('key').acquire();
        expect(await second.mutex('key').tryAcquire()).to.equal(null);
        await lease.release();

        expect(await second.mutex('key').withLock(() => 'locked')).to.equal('locked');
      } finally {
        await released.close();
      }
    });

    it(`runs every kind of lock on a memory:// server that the ${creator} version has created`, async () => {
      const uri = `memory://all-kinds-of-${creator}`;
      const released = new (lastRelease().RedisLock)(uri);
      const current = locks.create({ connection: { uri } });
      try {
        const [first, second] = creator === 'released' ? [released, current] : [current, released];
        await first.open(null);

        await second.semaphore('permits', 1).acquire();
        await second.readWriteLock('read').read.acquire();
        await second.mutex(['a', 'b']).acquire();

        expect(await first.semaphore('permits', 1).tryAcquire()).to.equal(null);
        expect(await first.readWriteLock('read').write.tryAcquire()).to.equal(null);
        expect(await first.mutex('b').tryAcquire()).to.equal(null);
        // The second version has to decode the refusal of the first one's server.
        const refusal = await second.mutex(['0', 'b']).acquire({ timeout: 0 }).catch(String);
        expect(refusal).to.match(/whose key "b" is held by \S+\/\d+/);
      } finally {
        await released.close();
      }
    });
  }

  it('has the same id for each script that memory:// runs', () => {
    // eslint-disable-next-line @typescript-eslint/no-require-imports
    const released = require(bundleOfLastRelease('protocol/scripts')) as typeof scripts;
    const idsOf = ({ PRELOADED_SCRIPTS }: typeof scripts): readonly string[] =>
      PRELOADED_SCRIPTS.map(({ memoryId }) => memoryId).filter((id) => id !== '');

    expect(idsOf(scripts)).to.have.members(Object.values(MEMORY_IDS));
    expect(idsOf(released)).to.include.members(Object.values(MEMORY_IDS));
  });
});
