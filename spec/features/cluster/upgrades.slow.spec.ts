import { expect } from 'chai';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisLock } from '../../../lib';
import { useLocks } from '../../support/locks';
import type { RedisCluster } from '../../support/cluster/RedisCluster';
import { PATIENT_MS, until } from '../../support/until';
import {
  waitUntilReady,
  seededBy,
  waitForNewGrant,
  HELD_MS,
  isGrantedTo,
  replicaOf,
  SLOTS,
  useClusters,
} from './setup';

/** The guard outlasts the test, so a slot that becomes ready has recovered by copy. */
const OPTIONS = { restart_guard: HELD_MS } as const;
const TTL_MS = 30_000;

describe('An upgrade of a cluster', () => {
  const locks = useLocks(HELD_MS);
  const start = useClusters();
  const open = (cluster: RedisCluster, options: object = {}): Promise<RedisLock> =>
    locks.open({ connection: seededBy(...cluster.connected), options: { ...OPTIONS, ...options } });

  /** Keeps trying to acquire the held lock and fresh locks until it is stopped. */
  const contend = (lock: RedisLock): { readonly stop: () => Promise<{ twice: number; granted: number }> } => {
    const stopped = new AbortController();
    const seen = { twice: 0, granted: 0 };
    const task = (async (): Promise<void> => {
      for (let iteration = 0; !stopped.signal.aborted; iteration += 1) {
        if (await isGrantedTo(lock, 'leader')) seen.twice += 1;
        if (await isGrantedTo(lock, `load-${iteration}`, TTL_MS)) seen.granted += 1;
        // Without a delay, this loop would take a whole core away from other specs.
        await sleep(20);
      }
    })();
    return { stop: async () => (stopped.abort(), await task, seen) };
  };

  it('keeps a lease and keeps granting locks if each shard fails over in turn', async () => {
    const cluster = await start({ replicas: 1 });
    const [holder, other] = [await open(cluster), await open(cluster, { retries: 0 })];
    await waitUntilReady(holder, other);
    const lease = await holder.acquireLease(null, 'leader', TTL_MS, { autoRenew: true });
    const contender = contend(other);
    for (const slot of SLOTS) {
      await cluster.failOver(await replicaOf(cluster, await cluster.ownerOf(slot)));
      await waitForNewGrant(other);
      // The holder is idle between renewals, and reports a demoted primary as ready until its next poll. Without a call
      // of its own, it could miss two failovers, and would then send its release to two replicas.
      for (const lock of [other, holder]) {
        await until(async () => (await lock.inspect('leader')).unanswered.length === 0, 'all voting slots respond');
      }
      await waitUntilReady(holder, other);
    }
    const { twice, granted } = await contender.stop();

    expect(twice).to.equal(0);
    expect(granted).to.be.above(0);
    expect(lease.isValid()).to.equal(true);
    expect((await lease.release()).kind).to.equal('released');
    expect(await other.tryAcquireLock(null, 'leader', TTL_MS)).to.equal(true);
  });

  it('keeps a lease if all nodes are replaced, and the lock reconnects although none of its seed nodes is left', async () => {
    const cluster = await start();
    const previous = [...cluster.nodes];
    const lock = await open(cluster);
    await waitUntilReady(lock);
    const lease = await lock.acquireLease(null, 'leader', TTL_MS, { autoRenew: true });
    for (const node of previous) {
      const next = await cluster.add(node);
      await cluster.failOver(next);
      await until(
        async () => String(await next.command('CLIENT', 'LIST')).includes('evalsha'),
        'the lock uses the new node',
        PATIENT_MS,
      );
      await waitUntilReady(lock);
      await cluster.remove(node);
    }
    expect(cluster.nodes.some((node) => previous.includes(node))).to.equal(false);
    await Promise.all(cluster.nodes.map((node) => node.command('CLIENT', 'KILL', 'TYPE', 'normal')));
    await waitForNewGrant(lock);
    await waitUntilReady(lock);

    expect(lease.isValid()).to.equal(true);
    expect(await isGrantedTo(await open(cluster), 'leader')).to.equal(false);
  });
});
