/** What becomes of the write lock of a flight whose leader is cancelled while that lock is on its way. */
import { expect } from 'chai';
import { createSandbox, type SinonSpy } from 'sinon';
import { singleFlight, type Flight, type RedisLock, type SingleFlight } from '../../../lib';
import { FlightGroup } from '../../../lib/recipes/FlightGroup';
import { Rounds } from '../../../lib/quorum/Rounds';
import { gate } from '../../support/gate';
import { sleep } from '../../support/sleep';
import { GUARD_MS, hasKey, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

const LOCK_KEY = 'key/flight';

const outcomeOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

describe('The lock of a flight whose leader has been cancelled', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  let lock: RedisLock;
  let options: { ttl: number; maxHold?: number };
  let flight: SingleFlight;
  let acquires: SinonSpy;

  beforeEach(async () => {
    lock = await masters.open({}, 1);
    options = { ttl: GUARD_MS };
    flight = singleFlight(lock, options);
    acquires = sandbox.spy(Rounds.prototype, 'acquire');
  });
  afterEach(() => sandbox.restore());

  const isLocked = (): boolean => hasKey(masters.at(0), LOCK_KEY);
  const call = (compute: Flight<unknown>['compute'], more: Partial<Flight<unknown>> = {}): Promise<unknown> =>
    outcomeOf(flight('key', { get: () => null, compute, ...more }));

  /** Returns when the leader has sent its attempt and has been cancelled. No time passes. */
  async function cancelLeader(): Promise<void> {
    const controller = new AbortController();
    const leader = call(() => 'leader', { signal: controller.signal });
    await masters.advance(0);
    controller.abort('cancelled');
    expect(await leader).to.equal('cancelled');
  }

  /** Runs `event` when the lock has been passed on for the first time, and the heir has not begun to use it. */
  function whenPassedOn(event: () => unknown): void {
    const stub = sandbox.stub(FlightGroup.prototype, 'passOn').callsFake(function (this: FlightGroup, unused) {
      stub.restore();
      const hasHeir = this.passOn(unused);
      event();
      return hasHeir;
    });
  }

  it('lets a backlog of calls with deadlines take over from another host', async () => {
    const other = await masters.run((await masters.open({}, 1)).acquireLease(null, LOCK_KEY, GUARD_MS));
    let cached: string | null = null;
    const outcomes: unknown[] = [];
    const arrivals = setInterval(() => {
      const deadline = new AbortController();
      setTimeout(() => deadline.abort('late'), 200);
      const compute = async (): Promise<string> => {
        await sleep(20);
        deadline.signal.throwIfAborted();
        return (cached = 'value');
      };
      const get = (): Promise<string | null> => sleep(5).then(() => cached);
      void call(compute, { get, signal: deadline.signal }).then((outcome) => outcomes.push(outcome));
    }, 2);
    await masters.advance(400);
    await masters.run(other.release());
    await masters.advance(150);
    clearInterval(arrivals);

    expect(cached).to.equal('value');
    // The calls that had waited for the other host are served too, and do not share an error of a dying leader.
    expect(outcomes.filter((outcome) => outcome === 'value').length).to.be.above(100);
  });

  it('goes to the newest follower, which computes for all without another attempt, and releases it', async () => {
    await cancelLeader();
    const calls = ['older', 'newer'].map((name) => call(() => (isLocked() ? name : 'unlocked')));

    expect(await masters.run(Promise.all(calls))).to.eql(['newer', 'newer']);
    expect(acquires.callCount).to.equal(1);
    expect(isLocked()).to.equal(false);
  });

  it('is released if there is no follower, and a call that joins meanwhile is served', async () => {
    const releases = sandbox.spy(Rounds.prototype, 'release');
    await cancelLeader();
    await masters.advanceUntil(() => releases.called);

    expect(await masters.run(call(() => 'value'))).to.equal('value');
    expect(isLocked()).to.equal(false);
  });

  it('is renewed for the heir until maxHold', async () => {
    Object.assign(options, { ttl: 600, maxHold: 2_000 });
    await cancelLeader();
    const startedMs = performance.now();
    const untilLost = (signal: AbortSignal): Promise<number> =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve(performance.now() - startedMs)));

    expect(await masters.run(call(untilLost))).to.be.within(1_900, 2_000);
  });

  it("reports its loss with the heir's context", async () => {
    options.maxHold = 1_000;
    await cancelLeader();
    const untilLost = (signal: AbortSignal): Promise<unknown> =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve(signal.reason)));

    expect(await masters.run(call(untilLost, { context: 'heir' }))).to.include({ code: 'LOCK_LOST', trace_id: 'heir' });
  });

  for (const name of ['ttl', 'maxHold'] as const) {
    it(`is replaced if the heir has another ${name}`, async () => {
      await cancelLeader();
      options[name] = 1_000;

      expect(await masters.run(call(() => 'value'))).to.equal('value');
      expect(acquires.args.map(([, ttlMs]) => ttlMs as number)).to.eql([GUARD_MS, 1_000]);
    });
  }

  it('is replaced if it has expired before the heir could use it', async () => {
    whenPassedOn(() => masters.suspendHost(2 * GUARD_MS));
    await cancelLeader();
    const heir = call((signal) => (signal.aborted ? 'lost' : 'held'));

    expect(await masters.run(heir, 3 * GUARD_MS)).to.equal('held');
  });

  it('goes to another follower if the heir is cancelled at the same moment', async () => {
    const controller = new AbortController();
    whenPassedOn(() => controller.abort('cancelled too'));
    await cancelLeader();
    const calls = [call(() => 'older'), call(() => 'newer', { signal: controller.signal })];

    expect(await masters.run(Promise.all(calls))).to.eql(['older', 'cancelled too']);
    expect(acquires.callCount).to.equal(1);
    expect(isLocked()).to.equal(false);
  });

  it('is released if the only heir is cancelled at the same moment', async () => {
    const controller = new AbortController();
    const compute = sandbox.fake();
    whenPassedOn(() => controller.abort('cancelled too'));
    await cancelLeader();
    const heir = call(compute, { signal: controller.signal });
    await masters.advance(SETTLING_MS);

    expect(await heir).to.equal('cancelled too');
    expect(compute.called).to.equal(false);
    expect(isLocked()).to.equal(false);
  });

  for (const drain of [0, GUARD_MS]) {
    it(`starts no computation if close is called at the same moment, with a drain of ${drain} ms`, async () => {
      const closed = gate();
      whenPassedOn(() => lock.close(null, { drain }).then(closed.open));
      await cancelLeader();

      expect(await masters.run(call(() => 'value'))).to.have.property('code', 'CLOSED');
      await masters.run(closed.passed);
      expect(isLocked()).to.equal(false);
    });
  }
});
