import { expect } from 'chai';
import { getEventListeners } from 'node:events';
import { spy } from 'sinon';
import { onAbort } from '../../../lib/runtime/onAbort';

describe('onAbort', () => {
  let controller: AbortController;

  beforeEach(() => {
    controller = new AbortController();
  });

  it('calls all callbacks for a signal once', () => {
    const callbacks = Array.from({ length: 3 }, () => spy());
    for (const callback of callbacks) onAbort(controller.signal, callback);
    expect(callbacks.map(({ callCount }) => callCount)).to.eql([0, 0, 0]);
    controller.abort();
    controller.abort();

    expect(callbacks.map(({ callCount }) => callCount)).to.eql([1, 1, 1]);
  });

  it('does not call a removed callback', () => {
    const [removed, remaining] = [spy(), spy()];
    const remove = onAbort(controller.signal, removed);
    onAbort(controller.signal, remaining);
    remove();
    controller.abort();

    expect([removed.callCount, remaining.callCount]).to.eql([0, 1]);
  });

  it('calls only the callbacks for that signal', () => {
    const [first, second] = [spy(), spy()];
    onAbort(controller.signal, first);
    onAbort(new AbortController().signal, second);
    controller.abort();

    expect([first.callCount, second.callCount]).to.eql([1, 0]);
  });

  it('calls every callback that existed when the signal fired', () => {
    const calls: string[] = [];
    let remove = (): void => {};
    onAbort(controller.signal, () => {
      calls.push('one');
      remove();
    });
    remove = onAbort(controller.signal, () => void calls.push('other'));
    controller.abort();

    expect(calls).to.eql(['one', 'other']);
  });

  it('removes its listener with the last callback, so that a signal from AbortSignal.any can be collected', () => {
    const listeners = (): number => getEventListeners(controller.signal, 'abort').length;
    const removeFirst = onAbort(controller.signal, () => {});
    const removeSecond = onAbort(controller.signal, () => {});
    removeFirst();
    expect(listeners()).to.equal(1);
    removeSecond();
    expect(listeners()).to.equal(0);
    const next = spy();
    onAbort(controller.signal, next);
    // Removing an earlier callback again must not remove the new listener.
    removeFirst();
    removeSecond();
    expect(listeners()).to.equal(1);
    controller.abort();

    expect(next.callCount).to.equal(1);
  });

  it('needs one listener for many callbacks', async () => {
    const warnings: string[] = [];
    const onWarning = ({ name }: Error): void => void warnings.push(name);
    process.on('warning', onWarning);
    try {
      const removers = Array.from({ length: 50 }, () => onAbort(controller.signal, () => {}));
      expect(getEventListeners(controller.signal, 'abort')).to.have.length(1);
      for (const remove of removers) remove();
      for (let wait = 0; wait < 50; wait += 1) onAbort(controller.signal, () => {})();
      await new Promise((resolve) => setImmediate(resolve));

      expect(warnings).to.eql([]);
    } finally {
      process.off('warning', onWarning);
    }
  });
});
