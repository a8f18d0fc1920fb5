import { expect } from 'chai';
import { oncePer, type RedisLock } from '../../../lib';
import { MAX_CLOCK_LEAD_MICROS, RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import {
  GUARD_MS,
  hasKey,
  restartEmpty,
  setHighestFencingToken,
  SETTLING_MS,
  useVirtualMasters,
} from '../../support/virtualMasters';

describe('The recovery of a master that has lost its data', () => {
  const masters = useVirtualMasters();
  let a: SimulatedServer, b: SimulatedServer, c: SimulatedServer;
  let holder: RedisLock;

  beforeEach(async () => {
    [a, b, c] = masters.all;
    holder = await masters.open();
  });

  const canCVote = (lock = holder): boolean => lock.getStatus().masters[2]?.state === 'ready';

  /** Takes a lock that is not renewed, and therefore not repaired, and leaves it only on C and one other master. */
  async function lockOnCAnd(other: SimulatedServer, key: string): Promise<void> {
    await masters.run(holder.acquireLease(null, key, GUARD_MS, { autoRenew: false }));
    await masters.advanceUntil(() => masters.all.every((server) => hasKey(server, key)));
    (other === a ? b : a).keyspace.delete(key);
  }

  /** Leaves a fencing token on A and C, as a holder whose clock is ahead would. */
  function issueTokenOnAAndC(): number {
    const token = Date.now() * 1000 + MAX_CLOCK_LEAD_MICROS;
    for (const server of [a, c]) setHighestFencingToken(server, token);
    return token;
  }

  async function nextToken(): Promise<number> {
    return (await masters.run(holder.acquireLease(null, 'fenced', GUARD_MS, { fencing: true }))).fencingToken;
  }

  /** The process that runs the job exits. Otherwise it would write its marker back, and hide a missing copy. */
  async function leaveRunMarker(): Promise<void> {
    const job = await masters.open();
    await masters.run(oncePer(job.mutex('job', { ttl: GUARD_MS }), 100 * GUARD_MS, () => {}));
    await masters.run(job.close(null));
  }

  async function restartC(): Promise<void> {
    restartEmpty(c);
    await masters.advanceUntil(() => !canCVote());
  }

  describe('while the other masters are up', () => {
    it('copies the locks of both, since each may be the only other master with a lock', async () => {
      await lockOnCAnd(a, 'on a');
      await lockOnCAnd(b, 'on b');
      await restartC();
      await masters.advanceUntil(canCVote);

      expect([hasKey(c, 'on a'), hasKey(c, 'on b')]).to.eql([true, true]);
    });

    it('starts again if the master is flushed after the last lock was copied', async () => {
      await lockOnCAnd(a, 'key');
      await restartC();
      await masters.advanceUntil(() => hasKey(c, 'key'));
      // The reply to the write is on its way, and the other source needs a moment to report that it has no locks.
      await masters.advance(10);
      expect(canCVote()).to.equal(false);
      c.flush();
      await masters.advanceUntil(canCVote);

      expect(hasKey(c, 'key')).to.equal(true);
    });

    it('does not end early if the copy fails', async () => {
      await lockOnCAnd(a, 'key');
      await restartC();
      c.keyspace.set('key', new Map([['data', 'that is no lock']]));
      await masters.advance(SETTLING_MS);

      expect(canCVote()).to.equal(false);
    });

    it('continues from the highest fencing token that either of them knows', async () => {
      const token = issueTokenOnAAndC();
      await restartC();
      await masters.advanceUntil(canCVote);
      a.crash();

      expect(await nextToken()).to.be.above(token);
    });
  });

  describe('while another master is down', () => {
    it('grants no lock until those that it may have lost have expired', async () => {
      await lockOnCAnd(a, 'key');
      a.crash();
      await restartC();
      await masters.advance(0.95 * GUARD_MS);
      expect(canCVote()).to.equal(false);

      await masters.advanceUntil(canCVote);
    });

    it('lasts for the stored guard in a process that is configured with a shorter one', async () => {
      const impatient = await masters.open({ restart_guard: GUARD_MS / 4 });
      await masters.run(holder.close(null));
      a.crash();
      restartEmpty(c);
      await masters.advance(0.95 * GUARD_MS);
      expect(canCVote(impatient)).to.equal(false);

      await masters.advanceUntil(() => canCVote(impatient));
    });

    it('copies the run markers of the remaining master, which outlast the quarantine', async () => {
      await leaveRunMarker();
      a.crash();
      await restartC();
      await masters.advanceUntil(canCVote, GUARD_MS + SETTLING_MS);

      expect(hasKey(c, `job${RUN_MARKER_SUFFIX}`)).to.equal(true);
    });

    it('needs another quarantine if the master is flushed at the very end of the first', async () => {
      await leaveRunMarker();
      a.crash();
      await restartC();
      await masters.advanceUntil(() => hasKey(c, `job${RUN_MARKER_SUFFIX}`), GUARD_MS + SETTLING_MS);
      c.flush();
      await masters.advance(SETTLING_MS);

      expect(canCVote()).to.equal(false);
    });

    it('continues above any fencing token that only the missing master knows', async () => {
      const token = issueTokenOnAAndC();
      a.crash();
      await restartC();
      await masters.advanceUntil(canCVote, GUARD_MS + SETTLING_MS);

      expect(await nextToken()).to.be.above(token);
    });
  });

  describe('because its name leads to a new server', () => {
    it('ends the vote of the old server before the new one gets its own', async () => {
      const replacement = masters.replace(2);
      const newcomer = masters.create();
      void newcomer.open(null);
      await masters.advanceUntil(() => canCVote(newcomer));
      // The newcomer could have taken this lock on A and the new server. The holder is still connected to the old one.
      for (const { keyspace } of [a, replacement]) keyspace.set('key', 'theirs');

      expect(await masters.run(holder.tryAcquireLock(null, 'key', GUARD_MS))).to.equal(false);
    });
  });

  describe('together with all other masters', () => {
    it('is not mistaken for a new installation, even by a process that starts afterwards', async () => {
      await lockOnCAnd(a, 'key');
      for (const server of masters.all) restartEmpty(server);
      await masters.advance(SETTLING_MS);
      const newcomer = await masters.open();

      expect([holder.isReady(), newcomer.isReady()]).to.eql([false, false]);
    });
  });
});
