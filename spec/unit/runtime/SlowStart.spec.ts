import { expect } from 'chai';
import { createSandbox, type SinonFakeTimers, useFakeTimers } from 'sinon';
import { idleClockMs } from '../../../lib/runtime/loadClocks';
import { SlowStart } from '../../../lib/runtime/SlowStart';

describe('SlowStart', () => {
  let clock: SinonFakeTimers;
  beforeEach(() => (clock = useFakeTimers({ toFake: ['performance'] })));
  afterEach(() => clock.restore());

  /** The limit after each of these replies. */
  function limitsAfter(delaysMs: readonly number[], slowStart = new SlowStart(500, 0)): readonly number[] {
    return delaysMs.map((delayMs) => {
      slowStart.onAnswered(idleClockMs() - delayMs);
      return slowStart.limit;
    });
  }

  it('rises with fast replies, and falls to one with slow ones', () => {
    expect(limitsAfter([1, 30, 200, 200, 200])).to.deep.equal([2, 3, 2, 1, 1]);
  });

  it('rises by one for each round trip with replies in between', () => {
    expect(limitsAfter([1, 100, 100])).to.deep.equal([2, 2, 3]);
  });

  it('keeps rising if a long delay stays about the same', () => {
    expect(limitsAfter([200, 350, 240])).to.deep.equal([2, 3, 4]);
  });

  it('falls with such a delay once the timeouts have returned', () => {
    const slowStart = new SlowStart(500, 0);
    limitsAfter([200], slowStart);
    slowStart.onTimedOut();
    expect(limitsAfter([200, 350], slowStart)).to.deep.equal([2, 1]);
  });

  for (const [name, events, intervalMs, isRising] of [
    ['are steady for a second', [300, 320, 280], 500, true],
    ['are steady for less than a second', [300, 300, 300], 499, false],
    ['agree only twice', [300, 300], 1_000, false],
    ['keep growing', [300, 320, 340], 500, false],
    ['keep shrinking', [340, 320, 300], 500, false],
    ['have a timeout between them', [300, 300, 'timeout', 300], 500, false],
  ] as const) {
    it(`${isRising ? 'rises' : 'stays at one'} after an overload if long delays ${name}`, () => {
      const slowStart = new SlowStart(500, 0);
      for (const event of [1, 'timeout', ...events] as const) {
        clock.tick(intervalMs);
        if (event === 'timeout') slowStart.onTimedOut();
        else limitsAfter([event], slowStart);
      }
      expect(slowStart.limit).to.equal(isRising ? 2 : 1);
    });
  }

  it('rises again on a server that has become slower after its second stall', () => {
    const slowStart = new SlowStart(500, 0);
    limitsAfter([1], slowStart);
    slowStart.onTimedOut();
    expect(limitsAfter([150, 150, 150, 150, 150, 150], slowStart).at(-1)).to.be.above(1);
  });

  it('does not get used to a delay that would time out if it doubled', () => {
    const slowStart = new SlowStart(500, 0);
    limitsAfter([1], slowStart);
    slowStart.onTimedOut();
    expect(Math.max(...limitsAfter(Array<number>(40).fill(260), slowStart))).to.equal(1);
  });

  it('does not get used to the backlog of a single hang', () => {
    const slowStart = new SlowStart(500, 0);
    limitsAfter([1, 150, 150, 150], slowStart);
    clock.tick(1_000);
    expect(limitsAfter([150, 150, 150], slowStart)).to.deep.equal([1, 1, 1]);
  });

  it('measures delays on Bun, whose idle time is a constant', () => {
    const sandbox = createSandbox();
    sandbox.define(globalThis, 'Bun', {});
    sandbox.stub(globalThis, 'performance').value({ now: () => 42, nodeTiming: { idleTime: 1 } });
    sandbox.stub(process, 'cpuUsage').returns({ user: 2_000, system: 0 });
    const idleMs = idleClockMs();
    sandbox.restore();
    expect(idleMs).to.equal(40);
  });

  it('lets batches grow again on a server that has become slower', () => {
    const slowStart = new SlowStart(500, 0);
    for (const delayMs of [1, 150, 150, 150, 150, 150, 150]) slowStart.onBatchAnswered(idleClockMs() - delayMs, 1);
    expect(slowStart.limit).to.be.above(1);
  });

  it('does not get used to the delay that its own batches cause', () => {
    const slowStart = new SlowStart(500, 0);
    for (const delayMs of [1, 120, 120, 120, 120, 130])
      slowStart.onBatchAnswered(idleClockMs() - delayMs, slowStart.limit);
    expect(slowStart.limit).to.equal(1);
  });

  it('tolerates no longer queues for a timeout above one second', () => {
    expect(limitsAfter([1, 300], new SlowStart(5_000, 0))).to.deep.equal([2, 1]);
  });

  it('only doubles for batches, up to the highest limit', () => {
    const slowStart = new SlowStart(500, 0, 10);
    const limits = [1, 2, 4, 8].map((size) => {
      slowStart.onBatchAnswered(idleClockMs() - 300, size);
      return slowStart.limit;
    });
    expect(limits).to.deep.equal([2, 4, 8, 10]);
  });

  it('does not blame the servers for the time in which this process was blocked', () => {
    clock.restore();
    const beforeMs = idleClockMs();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    expect(idleClockMs()).to.equal(beforeMs);
  });
});
