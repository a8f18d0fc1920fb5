/** A single attempt must have the time to resolve a split vote, however far away the masters are. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { QuorumLock } from '../../../lib/quorum/QuorumLock';
import { Rounds } from '../../../lib/quorum/Rounds';
import { SPLIT_VOTE_TIMEOUT_MS } from '../../../lib/quorum/splitVotes';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

/** The virtual network changes each delay by up to half. */
const FAR_MS = 240;

/** The contender with the lowest token wins a split vote. */
const LOWEST_TOKEN = '00000000-0000-4000-8000-000000000000';
const HIGHEST_TOKEN = 'ffffffff-0000-4000-8000-000000000000';

describe('A split vote while one of three masters is down', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  async function openHost(...roundTripsMs: readonly number[]): Promise<RedisLock> {
    masters.setRoundTrips(...roundTripsMs);
    const host = masters.create({ connect_timeout: GUARD_MS });
    await masters.run(host.open(null), GUARD_MS);
    await masters.advance(GUARD_MS / 2);
    masters.at(2).crash();
    await masters.advance(2 * FAR_MS);
    return host;
  }

  /** Lets a call lose a split vote, and returns for how long it leaves the key to the winner. */
  async function msDeferred(host: RedisLock, timeout: number): Promise<number> {
    const { keyspace } = masters.at(1);
    keyspace.set('key', LOWEST_TOKEN);
    let [lostMs, returnedMs] = [0, 0];
    const attempts = sandbox.stub(Rounds.prototype, 'acquire').callsFake(async function (this: Rounds, ...args) {
      returnedMs = performance.now();
      const result = await attempts.wrappedMethod.apply(this, args);
      keyspace.delete('key');
      lostMs ||= performance.now();
      return result;
    });
    await masters.run(host.mutex('key', { ttl: GUARD_MS, timeout }).acquire(), GUARD_MS);
    return returnedMs - lostMs;
  }

  it('lets a distant single attempt that has won keep its grant for a third round', async () => {
    const host = await openHost(FAR_MS, FAR_MS, FAR_MS);
    const { keyspace } = masters.at(1);
    const attempts = sandbox.spy(Rounds.prototype, 'acquire');
    const repeats = sandbox.stub(QuorumLock.prototype, 'markRetried').callsFake(function (this: QuorumLock) {
      // The rival's rollback arrives only after the second round.
      if (this.round === 2) keyspace.delete(this.keys[0] ?? '');
      repeats.wrappedMethod.call(this);
    });
    const keys = Array.from({ length: 8 }, (_, index) => `report/${index}`);

    for (const key of keys) {
      keyspace.set(key, HIGHEST_TOKEN);
      expect(await masters.run(host.tryAcquireLock(null, key, GUARD_MS), GUARD_MS)).to.equal(true);
    }

    expect(attempts.callCount, 'the tokens that the calls have used').to.equal(keys.length);
  });

  it('makes a distant single attempt that has lost leave the winner two of the shortest round trips', async () => {
    const host = await openHost(FAR_MS, FAR_MS, FAR_MS);

    expect(await msDeferred(host, 0)).to.be.at.least(FAR_MS);
  });

  it('does not delay a distant call that waits for as long', async () => {
    const host = await openHost(FAR_MS, FAR_MS, FAR_MS);

    expect(await msDeferred(host, GUARD_MS)).to.be.below(FAR_MS);
  });

  it('takes no longer for a single attempt if only the master that is down is distant', async () => {
    const host = await openHost(20, 20, FAR_MS);
    const { keyspace } = masters.at(1);
    keyspace.set('key', HIGHEST_TOKEN);
    const startedMs = performance.now();
    let lastRoundMs = startedMs;
    // The first attempt wins, and asks again for as long as it may.
    const attempts = sandbox.spy(Rounds.prototype, 'acquire');
    const repeats = sandbox.stub(QuorumLock.prototype, 'markRetried').callsFake(function (this: QuorumLock) {
      if (attempts.callCount === 1) lastRoundMs = performance.now();
      repeats.wrappedMethod.call(this);
    });

    expect(await masters.run(host.tryAcquireLock(null, 'key', GUARD_MS))).to.equal(false);

    // The time counts from the first refusal, and the winner sleeps for up to half of it before its last round.
    expect(lastRoundMs - startedMs).to.be.within(SPLIT_VOTE_TIMEOUT_MS / 2, 1.5 * SPLIT_VOTE_TIMEOUT_MS + 35);
  });
});
