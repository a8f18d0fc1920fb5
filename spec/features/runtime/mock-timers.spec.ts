import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { Timer } from '../../../lib/runtime/Timer';
import { useLocks } from '../../support/locks';

type Handle = NodeJS.Timeout & { priorityQueuePosition?: number };

describe('Under the mock timers of node:test', () => {
  afterEach(() => mock.timers.reset());
  const create = useLocks().creator(() => ({ connections: 'memory://mock-timers' }));
  const enable = (): void => mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });

  /** One test of an application, which has a timer of its own while it does the work. */
  async function firesOwnTimer(work: () => unknown): Promise<boolean> {
    enable();
    let hasFired = false;
    setTimeout(() => (hasFired = true), 1_000);
    await work();
    await nextTurn();
    mock.timers.tick(1_000);
    mock.timers.reset();
    return hasFired;
  }

  it('a lock that several tests share leaves their timers alone', async () => {
    const lock = create();
    for (const key of ['a', 'b', 'c']) {
      expect(await firesOwnTimer(() => lock.mutex(key).withLock(() => {}))).to.equal(true);
    }
  });

  it('a lock that is closed after the reset leaves the timers of the next test alone', async () => {
    for (const lock of [create(), create(), create()]) {
      expect(await firesOwnTimer(() => lock.mutex('key').withLock(() => {}))).to.equal(true);
      await lock.close();
    }
  });

  it('so does a lock that publishes its gauges to counters', async () => {
    const counters = { increment() {}, stats() {}, last() {}, beginTiming: () => ({ endTiming() {} }) };
    for (const lock of [create({ counters }), create({ counters })]) {
      expect(await firesOwnTimer(() => lock.open())).to.equal(true);
      expect(await firesOwnTimer(() => lock.close())).to.equal(true);
    }
  });

  for (const ms of [0, 2_000]) {
    it(`a pending timer of ${ms} ms is cleared, and runAll() ends with the application's timer`, () => {
      enable();
      const fired: string[] = [];
      setTimeout(() => fired.push('application'), 1_000);
      new Timer(() => fired.push('library'), ms).clear();
      mock.timers.runAll();
      expect(fired).to.eql(['application']);

      mock.timers.tick(ms);
      expect(fired).to.eql(['application']);
    });
  }

  it('clearing the only timer leaves none for runAll()', () => {
    enable();
    new Timer(() => {}, 1).clear();

    expect(() => mock.timers.runAll()).not.to.throw();
  });

  // If this fails, Node.js has changed its mock. Adapt `wasDroppedByNodeTest`, or delete it if the fault is gone.
  it('a dropped timer still claims the head of the queue in a private field, so clearing it removes another', async () => {
    enable();
    const clear = clearTimeout;
    const dropped: readonly Handle[] = [3, 1, 2].map((ms) => setTimeout(() => {}, ms));
    mock.timers.reset();

    expect(dropped.map(({ priorityQueuePosition }) => priorityQueuePosition)).to.eql([1, 1, 1]);
    expect(await firesOwnTimer(() => clear(dropped[0]))).to.equal(false);
  });

  for (const [change, adapt] of Object.entries({
    'lacks that field': (start: typeof setTimeout, onDue: () => void, ms: number) => ({ hidden: start(onDue, ms) }),
    'raises a negative delay': (start: typeof setTimeout, onDue: () => void, ms: number) =>
      start(onDue, Math.max(1, ms)),
  })) {
    it(`a timer is cleared if a later mock ${change}`, () => {
      enable();
      const [start, clear] = [setTimeout, clearTimeout];
      Object.assign(globalThis, {
        setTimeout: (onDue: () => void, ms: number) => adapt(start, onDue, ms),
        clearTimeout: (handle: Handle & { hidden?: Handle }) => clear(handle.hidden ?? handle),
      });
      let hasFired = false;
      new Timer(() => (hasFired = true), 1).clear();
      mock.timers.tick(1);

      expect(hasFired).to.equal(false);
    });
  }
});
