import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { AgeTracker } from '../../../lib/admission/AgeTracker';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import type { HostTimestamp, MinimumAge } from '../../../lib/protocol/guardRecord';
import { buildEntry, buildGuardState, OWN } from '../../support/guardStates';

describe('AgeTracker', () => {
  let clock: SinonFakeTimers;
  let tracker: AgeTracker;
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance', 'hrtime', 'Date'], now: 1_000_000 });
    tracker = new AgeTracker();
  });
  afterEach(() => clock.restore());

  const measured = (ageMs: number): MinimumAge => ({ ageMs, ...hostTimestamp() });
  const observeIncarnation = (incarnationAge: MinimumAge, incarnation = 'first'): void =>
    tracker.observe(buildGuardState({ incarnation, incarnationAge }), '', 0);

  it('counts from the first reading that contained an item', () => {
    expect(tracker.minAgeMs('first')).to.equal(0);
    observeIncarnation(measured(0));
    clock.tick(300);
    observeIncarnation(measured(0));
    clock.tick(200);

    expect(tracker.minAgeMs('first')).to.equal(500);
  });

  it("takes the age of an incarnation that it did not see begin from the master's clock, but only once", () => {
    const state = buildGuardState({ incarnation: 'first', startedAtMs: 1_000, vectors: {} });
    tracker.observe(state, '', 8_000);
    clock.tick(50);
    tracker.observe(state, '', 3_600_000);

    expect(tracker.minAgeMs('first')).to.equal(7_050);
  });

  it('does not make an incarnation older than the last reading without it', () => {
    observeIncarnation(measured(0));
    clock.tick(300);
    tracker.observe(buildGuardState({ incarnation: 'second', startedAtMs: 1_000, vectors: {} }), '', 91_000);

    expect(tracker.minAgeMs('second')).to.equal(300);
  });

  it('ignores the start time of an incarnation that has had no heartbeat', () => {
    tracker.observe(buildGuardState({ incarnation: 'first', startedAtMs: 1_000 }), '', 91_000);

    expect(tracker.minAgeMs('first')).to.equal(0);
  });

  it('continues from an age that another process has stored, without the time since then', () => {
    const stored = measured(700);
    clock.tick(2_000);
    observeIncarnation(stored);

    expect(tracker.minAgeMs('first')).to.equal(700);
  });

  it("bounds the age of another host's heartbeat by the wall clocks, and by the last reading without it", () => {
    const observeHeartbeat = (wallClockLagMs: number): HostTimestamp => {
      const lastHeartbeat = { ...hostTimestamp(), wallMs: Date.now() - wallClockLagMs };
      clock.tick(100);
      tracker.observe(buildGuardState({ entries: { [OWN]: buildEntry({ lastHeartbeat }) } }), '', 0);
      clock.tick(50);
      return lastHeartbeat;
    };

    expect(tracker.maxAgeMs(observeHeartbeat(0))).to.equal(150);
    expect(tracker.maxAgeMs(observeHeartbeat(60_000))).to.equal(200);
    expect(tracker.maxAgeMs(observeHeartbeat(-60_000))).to.equal(50);
  });

  it("takes the age of a heartbeat from the master's clock, unless it saw the heartbeat arrive later", () => {
    const ageOfHeartbeat = (uptimeMs: number): number => {
      const lastHeartbeat = { uptimeMs, wallMs: 0 };
      const heartbeatReceipt = { heartbeatUptimeMs: uptimeMs, masterClockMs: 1_000 };
      const entries = { [OWN]: buildEntry({ lastHeartbeat, heartbeatReceipt }) };
      tracker.observe(buildGuardState({ entries }), '', 91_000);
      clock.tick(100);
      return tracker.minAgeMs(lastHeartbeat);
    };

    expect([ageOfHeartbeat(1), ageOfHeartbeat(2)]).to.deep.equal([90_100, 200]);
  });

  it('does not lower an age when it reads a smaller one', () => {
    observeIncarnation(measured(900));
    clock.tick(100);
    observeIncarnation(measured(0));

    expect(tracker.minAgeMs('first')).to.equal(1_000);
  });

  it('starts from zero for a new incarnation, and for one that was absent in between', () => {
    observeIncarnation(measured(900));
    observeIncarnation(measured(0), 'second');
    expect([tracker.minAgeMs('first'), tracker.minAgeMs('second')]).to.deep.equal([0, 0]);
    observeIncarnation(measured(0));

    expect(tracker.minAgeMs('first')).to.equal(0);
  });

  it('is not affected when the wall clock is set forward', () => {
    observeIncarnation(measured(0));
    clock.tick(100);
    clock.setSystemTime(Date.now() + 3_600_000);

    expect(tracker.minAgeMs('first')).to.equal(100);
  });
});
