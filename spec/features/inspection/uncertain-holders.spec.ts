import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { tokenFactory } from '../../../lib/protocol/token';
import { existsOnAll, LONG, useLocks, useMasters } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { until } from '../../support/until';

describe('isHeld, on three masters,', () => {
  const masters = useMasters(3);
  const open = useLocks().opener(masters, { ttl: LONG });
  let lock: RedisLock;
  beforeEach(async () => {
    lock = await open();
    await untilReady(lock);
  });

  /** Leaves a lock on the first two masters, as if the third had been unreachable when it was acquired. */
  async function keepOnBareQuorum(key: string): Promise<void> {
    await until(() => existsOnAll(masters, key), 'each master has the lock');
    await masters[2]?.command('DEL', key);
  }

  it('is true for a lock on two of them while one of those is down', async () => {
    await lock.mutex('key').acquire();
    await keepOnBareQuorum('key');
    await masters[0]?.kill();

    const infos = [await lock.inspect('key'), await lock.mutex('key').inspect(), ...(await lock.list())];
    expect(infos.map(({ isHeld }) => isHeld)).to.eql([true, true, true]);
  });

  it('is true for such a permit, which does not count as free', async () => {
    const semaphore = lock.semaphore('key', 3);
    await keepOnBareQuorum(`key redlock:place:${(await semaphore.acquire()).permit}`);
    await masters[0]?.kill();

    for (const info of [await lock.inspect('key'), await semaphore.inspect()])
      expect(info).to.deep.include({ isHeld: true, permits: { total: 3, free: 2 } });
  });

  it('is false for a free key while one is down, because the other two prove it', async () => {
    await masters[0]?.kill();

    expect(await lock.inspect('key')).to.deep.include({ isHeld: false, holders: [] });
  });

  it('is false for a leftover on one of them while all respond', async () => {
    await masters[0]?.command('SET', 'key', tokenFactory('gone')(), 'PX', LONG);

    expect(await lock.inspect('key'))
      .to.include({ isHeld: false })
      .and.have.property('holders')
      .with.length(1);
  });

  it('is true without any holder while two are down', async () => {
    await Promise.all(masters.slice(1).map((master) => master.kill()));

    expect(await lock.inspect('key')).to.deep.include({ isHeld: true, holders: [] });
    expect((await lock.semaphore('key', 3).inspect()).permits).to.eql({ total: 3, free: 0 });
  });

  it('is true for a lock that two of them have lost in a restart', async () => {
    await lock.mutex('key').acquire();
    await keepOnBareQuorum('key');
    await Promise.all(masters.slice(0, 2).map((master) => master.kill()));
    await Promise.all(masters.slice(0, 2).map((master) => master.start()));
    const quarantined = (): number => lock.getStatus().masters.filter(({ state }) => state === 'quarantined').length;
    await until(() => quarantined() === 2, 'both masters are quarantined');

    expect(await lock.inspect('key')).to.deep.include({ isHeld: true, holders: [] });
  });
});
