import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { Notifier, sleep, withTimeout } from '../../../lib/runtime/sleep';
import { activeTimers } from '../../support/activeTimers';

const LONG_MS = 60_000;

const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => expect.fail('the promise was fulfilled'),
    (error: unknown) => error,
  );

describe('sleep', () => {
  it('ends when its notifier is notified, and leaves nothing behind', async () => {
    const timersBefore = activeTimers();
    const notifier = new Notifier();
    const sleeps = [sleep(LONG_MS, undefined, notifier), sleep(Infinity, undefined, notifier)];
    notifier.notifyAll();
    // Count before the first await, at which Mocha starts a timer of its own.
    const timersAfter = activeTimers();
    await Promise.all(sleeps);

    expect([notifier.sleeping.size, timersAfter]).to.eql([0, timersBefore]);
  });

  it('does not keep the process alive if it has a signal, and rejects with the reason of that signal', async () => {
    const timersBefore = activeTimers();
    const controller = new AbortController();
    const sleeping = sleep(LONG_MS, controller.signal);
    const timersDuring = activeTimers();
    controller.abort(new Error('closed'));

    expect(await errorOf(sleeping)).to.equal(controller.signal.reason);
    expect(timersDuring).to.equal(timersBefore);
  });
});

describe('withTimeout', () => {
  let clock: SinonFakeTimers;
  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  });
  afterEach(() => clock.restore());

  it('passes on the value or the error of the operation, and leaves no timer', async () => {
    const failure = new Error('failed');

    expect(await withTimeout('value', 50, null, Error)).to.equal('value');
    expect(await errorOf(withTimeout(Promise.reject(failure), 50, null, Error))).to.equal(failure);
    expect(clock.countTimers()).to.equal(0);
  });

  it("throws the caller's error when the time is up", async () => {
    const timeout = new Error('too slow');
    const waiting = withTimeout(new Promise(() => {}), 50, null, () => timeout);
    clock.tick(50);

    expect(await errorOf(waiting)).to.equal(timeout);
  });

  it('throws the reason of a signal that has already fired, even if the value is ready', async () => {
    const signal = AbortSignal.abort(new Error('cancelled'));

    expect(await errorOf(withTimeout('value', 50, signal, Error))).to.equal(signal.reason);
  });

  it('needs one listener for many calls with the same signal, and removes it afterwards', async () => {
    const { signal } = new AbortController();
    const { promise, resolve } = Promise.withResolvers<void>();
    const calls = Array.from({ length: 20 }, () => withTimeout(promise, Infinity, signal, Error));
    const during = getEventListeners(signal, 'abort').length;
    resolve();
    await Promise.all(calls);

    expect([during, getEventListeners(signal, 'abort').length]).to.deep.equal([1, 0]);
  });
});
