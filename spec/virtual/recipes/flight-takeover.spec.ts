/** How the hosts of a flight wait when the value is still missing after the first computation. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { singleFlight, type Flight, type Lease, type RedisLock } from '../../../lib';
import { Rounds } from '../../../lib/quorum/Rounds';
import { sleep } from '../../support/sleep';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const LOCK_KEY = 'key/flight';
const HOSTS = 12;
const GET_MS = 30;

/** Long enough for a call to find the lock busy, and to begin its wait. */
const JOINING_MS = 300;

const flightOf = (host: RedisLock, flight: Flight<unknown>): Promise<unknown> =>
  singleFlight(host, { ttl: GUARD_MS })('key', flight).catch((error: unknown) => error);

describe('The hosts of a flight, after a computation that has stored nothing,', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  /** Lets the hosts wait for a computation that then ends without a value, and returns the outcomes of their calls. */
  async function afterFailure(masterCount: number, flight: Flight<unknown>): Promise<unknown[]> {
    const hosts: RedisLock[] = [];
    while (hosts.length < HOSTS) hosts.push(await masters.open({}, masterCount));
    const failing = await masters.run((await masters.open({}, masterCount)).acquireLease(null, LOCK_KEY, GUARD_MS));
    const calls = hosts.map((host) => flightOf(host, flight));
    await masters.advance(JOINING_MS);
    await masters.run(failing.release());
    return await masters.run(Promise.all(calls), 2 * GUARD_MS);
  }

  for (const masterCount of [1, 3]) {
    it(`return together once one of them has stored the value, on ${masterCount} masters`, async () => {
      let storedMs: number | null = null;
      const get = (): Promise<number | null> => sleep(GET_MS).then(() => storedMs);
      const compute = sandbox.fake(() => sleep(3_000).then(() => (storedMs = performance.now())));

      const outcomes = await afterFailure(masterCount, { get, compute });

      expect(outcomes).to.eql(Array(HOSTS).fill(storedMs));
      expect(compute.callCount).to.equal(1);
      // One after another, they would take more than a `get` each.
      expect(performance.now() - Number(storedMs)).to.be.below((HOSTS * GET_MS) / 2);
    });
  }

  it('each get a turn if the computation always throws', async () => {
    const failure = new Error('the source is down');
    const compute = sandbox.fake(() => sleep(300).then(() => Promise.reject(failure)));

    expect(await afterFailure(3, { get: () => null, compute })).to.eql(Array(HOSTS).fill(failure));
    expect(compute.callCount).to.equal(HOSTS);
  });

  describe('ask for the write lock', () => {
    let host: RedisLock;
    let other: RedisLock;
    let gets: number;

    beforeEach(async () => {
      [host, other] = [await masters.open(), await masters.open()];
      gets = 0;
    });

    /** Starts a call that waits for a writer, and runs `block` when that call reads the cache after its wait. */
    async function startBlocked(
      block: () => unknown,
      limits: Partial<Flight<unknown>> = {},
    ): Promise<{ outcome: Promise<unknown> }> {
      const failing = await masters.run(other.acquireLease(null, LOCK_KEY, GUARD_MS));
      const get = async (): Promise<null> => {
        if ((gets += 1) === 2) await sleep(50).then(block);
        return null;
      };
      const outcome = flightOf(host, { get, compute: () => 'value', ...limits });
      await masters.advance(JOINING_MS);
      await masters.run(failing.release());
      await masters.advance(JOINING_MS);
      return { outcome };
    }

    const read = (ttl: number): Promise<Lease> => other.readWriteLock(LOCK_KEY, { ttl }).read.acquire();
    const readTogether = (ttl: number): Promise<Lease[]> => Promise.all([read(ttl), read(ttl)]);
    const write = (ttl: number): Promise<Lease> => other.acquireLease(null, LOCK_KEY, ttl);

    it('for as long as only readers are in the way', async () => {
      const { outcome } = await startBlocked(() => readTogether(GUARD_MS));
      await masters.advance(GUARD_MS / 2);

      expect(gets, 'at the start, and after the wait').to.equal(2);
      expect(await masters.run(outcome, GUARD_MS)).to.equal('value');
    });

    it('for as long as no writer has a quorum', async () => {
      const { outcome } = await startBlocked(async () => {
        await write(1_500);
        masters.at(1).crash();
        masters.at(2).keyspace.delete(LOCK_KEY);
      });

      expect(await masters.run(outcome, GUARD_MS)).to.equal('value');
      expect(gets, 'at the start, after the wait, and under the lock').to.equal(3);
    });

    it('until their signal fires', async () => {
      const controller = new AbortController();
      const { outcome } = await startBlocked(() => readTogether(GUARD_MS), { signal: controller.signal });
      controller.abort('cancelled');

      expect(await masters.run(outcome)).to.equal('cancelled');
      await masters.advance(JOINING_MS);
      const reader = await masters.run(other.readWriteLock(LOCK_KEY, { ttl: GUARD_MS }).read.tryAcquire());
      expect(reader, 'no waiting writer stops a reader').not.to.equal(null);
    });

    it('only once if their timeout has ended', async () => {
      const acquires = sandbox.spy(Rounds.prototype, 'acquire');
      const block = async (): Promise<void> => {
        await write(GUARD_MS);
        await sleep(1_000);
        acquires.resetHistory();
      };
      const { outcome } = await startBlocked(block, { timeout: 1_000 });

      expect(await masters.run(outcome)).to.have.property('code', 'LOCK_TIMEOUT');
      expect(acquires.callCount).to.equal(1);
    });
  });
});
