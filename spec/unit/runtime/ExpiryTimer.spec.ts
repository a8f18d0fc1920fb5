import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { ExpiryTimer, ExpiryPoller } from '../../../lib/runtime/ExpiryTimer';
import { activeTimers } from '../../support/activeTimers';

/** Longer than `setTimeout` supports. */
const VERY_LONG_MS = 3_000_000_000;

describe('ExpiryTimer', () => {
  let clock: SinonFakeTimers;
  let poller: ExpiryPoller;
  let expiryMs: number;
  let firedMs: number[];

  beforeEach(() => {
    clock = useFakeTimers();
    poller = new ExpiryPoller();
    expiryMs = 1000;
    firedMs = [];
  });
  afterEach(() => {
    clock.restore();
  });

  const create = (): ExpiryTimer =>
    new ExpiryTimer(
      poller,
      () => Math.max(0, expiryMs - performance.now()),
      () => firedMs.push(performance.now()),
    );

  it('calls back once, when no time remains', () => {
    create().start();
    clock.tick(999);
    expect(firedMs).to.eql([]);

    clock.tick(5000);
    expect(firedMs).to.eql([1000]);
    expect(clock.countTimers()).to.equal(0);
  });

  it('keeps waiting if the lease was extended before the timer fired', () => {
    create().start();
    expiryMs = 1500;
    clock.tick(1499);
    expect(firedMs).to.eql([]);

    clock.tick(1);
    expect(firedMs).to.eql([1500]);
  });

  it('does not fire a fraction of a ms early', () => {
    expiryMs = 1000.4;
    create().start();
    clock.tick(1000);
    expect(firedMs).to.eql([]);

    clock.tick(1);
    expect(firedMs).to.eql([1001]);
  });

  it('can be restarted for a shorter or a longer time', () => {
    const countdown = create();
    countdown.start();
    expiryMs = 200;
    countdown.start();
    expect(clock.countTimers()).to.equal(1);
    clock.tick(200);
    expect(firedMs).to.eql([200]);

    expiryMs = 600;
    countdown.start();
    clock.tick(400);
    expect(firedMs).to.eql([200, 600]);
  });

  it('does not call back after it was stopped', () => {
    const countdown = create();
    countdown.start();
    countdown.stop();
    expect(clock.countTimers()).to.equal(0);

    clock.tick(5000);
    expect(firedMs).to.eql([]);
  });

  it('works for a time that is longer than setTimeout supports', () => {
    expiryMs = VERY_LONG_MS;
    create().start();
    clock.tick(10_000);
    expect(firedMs).to.eql([]);
    expiryMs = 12_345;
    clock.tick(10_000);
    expect(firedMs).to.eql([12_345]);
  });

  it('fires at the exact millisecond', () => {
    for (let index = 0; index < 100; index++) {
      const atMs = 1000 + 137 * index + index / 100;
      new ExpiryTimer(
        poller,
        () => Math.max(0, atMs - performance.now()),
        () => firedMs.push(performance.now() - Math.ceil(atMs)),
      ).start();
    }
    clock.tick(20_000);
    expect(firedMs).to.eql(new Array(100).fill(0));
    expect(clock.countTimers()).to.equal(0);
  });

  it('notices within a second that a clock jump has made the lease expire', () => {
    for (const remainingMs of [500, 1000, 1001, 2000, 60_000]) {
      expiryMs = performance.now() + remainingMs;
      firedMs = [];
      create().start();
      const jumpedMs = performance.now();
      expiryMs = 0;
      clock.tick(1000);
      expect(firedMs, String(remainingMs)).to.have.length(1);
      expect(firedMs[0]).to.be.at.most(jumpedMs + 1000);
    }
  });

  it('shares one timer with ten thousand others', () => {
    expiryMs = 60_000;
    const countdowns = Array.from({ length: 10_000 }, create);
    for (const countdown of countdowns) countdown.start();
    expect(clock.countTimers()).to.equal(1);
    clock.tick(30_000);
    expect(clock.countTimers()).to.equal(1);
    for (const countdown of countdowns) countdown.stop();
    expect(clock.countTimers()).to.equal(0);
  });

  it('does not keep the process alive', () => {
    clock.restore();
    const before = activeTimers();
    const countdown = new ExpiryTimer(
      poller,
      () => 1000,
      () => {},
    );
    countdown.start();
    const after = activeTimers();
    countdown.stop();

    expect(after).to.equal(before);
  });
});

describe('Many expiry timers that are due at once', () => {
  const COUNT = 1000;
  const start = (poller: ExpiryPoller, onExpired: () => void): readonly ExpiryTimer[] =>
    Array.from({ length: COUNT }, () => {
      const timer = new ExpiryTimer(poller, () => 0, onExpired);
      timer.check();
      return timer;
    });

  it('call back over many turns of the event loop, each of them once', async () => {
    let firedCount = 0;
    start(new ExpiryPoller(), () => (firedCount += 1));
    const counts = [firedCount];
    while (firedCount < COUNT) counts.push(await nextTurn().then(() => firedCount));
    await nextTurn();

    expect(Math.max(...counts.map((count, turn) => count - (counts[turn - 1] ?? 0)))).to.be.within(1, 64);
    expect(firedCount).to.equal(COUNT);
  });

  it('do not call back if they are stopped while they wait for their turn', async () => {
    let firedCount = 0;
    for (const timer of start(new ExpiryPoller(), () => (firedCount += 1))) timer.stop();
    const firedAtOnce = firedCount;
    for (let turn = 0; turn < 3; turn += 1) await nextTurn();

    expect(firedCount).to.equal(firedAtOnce).and.be.below(COUNT);
  });

  it('call back at once under fake timers, which a test may remove before the next turn', () => {
    const clock = useFakeTimers();
    try {
      let firedCount = 0;
      start(new ExpiryPoller(), () => (firedCount += 1));

      expect(firedCount).to.equal(COUNT);
    } finally {
      clock.restore();
    }
  });
});
