/** When a call asks for the permit that its own process has just released. `ReleasedPermits.ts` gives the reasons. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { MIN_SEARCHED_PERMITS } from '../../../lib/acquire/queues/ReleasedPermits';
import { QUEUE_PREFIX } from '../../../lib/protocol/constants';
import { permitNumberOf } from '../../../lib/protocol/lockKinds';
import { Rounds } from '../../../lib/quorum/Rounds';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground } from '../../support/waiting';

const PERMITS = 20;
const OPTIONS = { ttl: GUARD_MS, autoRenew: false, timeout: 1_000 } as const;

describe('A call for a permit', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  /** The permit for which each round has asked. */
  let asked: number[];
  const permitOf = new Map<Lease, number>();
  beforeEach(() => {
    asked = [];
    const stub = sandbox.stub(Rounds.prototype, 'acquire').callsFake(function (this: Rounds, ...args) {
      asked.push(permitNumberOf(args[0][0] ?? '') ?? 0);
      return stub.wrappedMethod.apply(this, args);
    });
  });

  /** Opens a host that has waited for a lock before, and is therefore subscribed unless `notify` is off. */
  async function openHost(options: object = {}): Promise<RedisLock> {
    const [host, other] = [await masters.open(options, 1), await masters.open({}, 1)];
    await masters.run(other.mutex('busy').tryAcquire());
    await masters.run(Promise.allSettled([host.mutex('busy', { timeout: 50 }).acquire()]));
    return host;
  }

  async function take(host: RedisLock, count: number, permits = PERMITS): Promise<Lease[]> {
    const leases: Lease[] = [];
    while (leases.length < count) {
      const lease = await masters.run(host.semaphore('pool', permits, OPTIONS).acquire());
      permitOf.set(lease, asked.at(-1) ?? 0);
      leases.push(lease);
    }
    return leases;
  }

  /**
   * Ends each lease in turn, and takes another permit each time. A call that does not reuse a permit can still choose it
   * by chance, so one trial would show nothing.
   *
   * @returns how many of the new calls asked for the permit of the ended lease first
   */
  async function countReuses(host: RedisLock, leases: readonly Lease[], keepFor?: number): Promise<number> {
    let count = 0;
    for (const lease of leases) {
      await masters.run(lease.release(keepFor === undefined ? {} : { keepFor }));
      asked = [];
      await take(host, 1);
      if (asked[0] === permitOf.get(lease)) count += 1;
    }
    return count;
  }

  it('asks for the permit that its process has just released', async () => {
    const host = await openHost();

    expect(await countReuses(host, await take(host, 8))).to.equal(8);
  });

  it('does not without notifications, because the release has reserved the permit for no waiter', async () => {
    const host = await openHost({ notify: false });

    expect(await countReuses(host, await take(host, 8))).to.be.below(5);
  });

  it('does not ask for a permit that keepFor has left taken', async () => {
    const host = await openHost();

    expect(await countReuses(host, await take(host, 8), GUARD_MS / 2)).to.be.below(5);
  });

  it(`leaves ${MIN_SEARCHED_PERMITS} permits for other hosts to find`, async () => {
    const host = await openHost();
    const leases = await take(host, PERMITS - MIN_SEARCHED_PERMITS);
    expect(await countReuses(host, leases.slice(0, 8))).to.equal(8);

    await take(host, 1);

    expect(await countReuses(host, leases.slice(8))).to.be.below(5);
  });

  it('does not ask for a permit above its own number', async () => {
    const host = await openHost();
    const leases = await take(host, PERMITS);
    const highestLast = leases.toSorted((left, right) => (permitOf.get(left) ?? 0) - (permitOf.get(right) ?? 0));
    for (const lease of highestLast.slice(1)) await masters.run(lease.release());
    asked = [];

    await take(host, 5, PERMITS / 2);

    expect(Math.max(...asked)).to.be.at.most(PERMITS / 2);
  });

  it('prefers the permit that the masters have reserved for it', async () => {
    const [host, other] = [await openHost(), await openHost()];
    const [[own], [theirs]] = [await take(host, 2), await take(other, PERMITS - 2)];
    const call = inBackground(host.semaphore('pool', PERMITS, OPTIONS).acquire());
    await masters.advance(50);
    asked = [];

    // The first release takes the waiter out of the queue. The second is sent before the notification can arrive.
    void theirs?.release();
    await masters.advanceUntil(() => !hasKey(masters.at(0), `${QUEUE_PREFIX}pool`));
    void own?.release();
    await masters.run(call);

    expect(asked).to.eql([permitOf.get(theirs as Lease)]);
  });

  it('gives up the default wait in time if other hosts have taken the released permits', async () => {
    const [host, other] = [await openHost(), await openHost()];
    for (const lease of (await take(host, PERMITS)).slice(1)) await masters.run(lease.release());
    await take(other, PERMITS - 1);

    const outcome = await masters.run(codeOf(host.semaphore('pool', PERMITS).acquire()), 700);

    expect(outcome).to.equal('LOCK_TIMEOUT');
  });
});
