import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { AS_DROP_IN, useLocks } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

describe('A call for one key inside a call of another instance', () => {
  const locks = useLocks();
  let clusters: readonly RedisCluster[] = [];
  const open = (cluster: number, seed = 0, options = {}): Promise<RedisLock> =>
    locks.open({ connection: { cluster: `127.0.0.1:${clusters[cluster]?.nodes[seed]?.port}` }, options });

  before(async () => {
    clusters = await Promise.all([0, 1].map(() => RedisCluster.start({ primaries: 2 })));
  });
  after(() => Promise.all(clusters.map((cluster) => cluster.stop())));

  for (const reentrant of [false, true]) {
    it(`takes a lock of its own on another cluster (reentrant: ${reentrant})`, async () => {
      const [outer, inner, rival] = [await open(0), await open(1), await open(1)];
      const underBoth = (): Promise<unknown> =>
        inner.mutex('key', { reentrant }).withLock(() => rival.mutex('key').tryAcquire());

      expect(await outer.mutex('key', { reentrant }).withLock(underBoth)).to.equal(null);
    });
  }

  async function expectDeadlock(outer: RedisLock, inner: RedisLock): Promise<void> {
    const nested = outer.mutex('key').withLock(async () => await inner.mutex('key').acquire());
    expect(await rejectionOf(nested)).to.include({ code: 'DEADLOCK' });
  }

  it('recognizes the same cluster behind another seed', async () => {
    await expectDeadlock(await open(0, 0), await open(0, 1));
  });

  it('recognizes the same seed although only one instance could run INFO', async () => {
    const outer = await open(1);
    for (const node of clusters[1]?.nodes ?? []) await node.command('ACL', 'SETUSER', 'default', '-info');

    await expectDeadlock(outer, await open(1, 0, AS_DROP_IN));
  });
});
