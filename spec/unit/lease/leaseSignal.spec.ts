import { EventEmitter, once } from 'node:events';
import { expect } from 'chai';
import { abortOnRead } from '../../../lib/lease/leaseSignal';

/** Creates a signal that becomes due when `expire` is called. As with a lease, a timer fires it slightly later. */
function expiringSignal(): { readonly signal: AbortSignal; readonly expire: () => void } {
  const controller = new AbortController();
  const reason = new Error('expired');
  let isDue = false;
  const fire = (): void => controller.abort(reason);
  abortOnRead(controller.signal, () => isDue, fire);
  const expire = (): void => {
    isDue = true;
    setImmediate(fire);
  };
  return { signal: controller.signal, expire };
}

const abortReasonOf = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve(signal.reason)));

describe('A signal that checks the clock when it is read', () => {
  const unrelated = new AbortController().signal;

  for (const [member, read] of [
    ['aborted', (signal: AbortSignal) => signal.aborted],
    ['reason', (signal: AbortSignal) => signal.reason !== undefined],
    [
      'throwIfAborted',
      (signal: AbortSignal) => {
        try {
          signal.throwIfAborted();
          return false;
        } catch {
          return true;
        }
      },
    ],
  ] as const) {
    it(`reports the expiry through ${member} in the same tick, and notifies its listeners once`, () => {
      const { signal, expire } = expiringSignal();
      const combined = AbortSignal.any([signal, unrelated]);
      let calls = 0;
      signal.addEventListener('abort', () => (calls += 1));
      expect([read(signal), calls]).to.eql([false, 0]);
      expire();

      expect([read(signal), read(signal), calls, combined.aborted]).to.eql([true, true, 1, true]);
    });
  }

  it('is accepted by Node.js as an AbortSignal', async () => {
    const { signal, expire } = expiringSignal();
    expire();
    const waiting = once(new EventEmitter(), 'event', { signal }).catch((error: unknown) => error);

    expect(signal).to.be.instanceOf(AbortSignal);
    expect(await waiting).to.have.property('name', 'AbortError');
  });

  it('notifies a listener that is added after the signal became due', async () => {
    const { signal, expire } = expiringSignal();
    expire();

    expect(await abortReasonOf(signal)).to.have.property('message', 'expired');
  });

  it('reports the expiry after it was combined while due, and then aborts the combined signal too', () => {
    const { signal, expire } = expiringSignal();
    expire();
    const combined = AbortSignal.any([signal, unrelated]);

    expect([signal.aborted, combined.aborted]).to.eql([true, true]);
  });

  it('aborts a signal that is combined from it once it is due, even through an earlier combination', async () => {
    const { signal, expire } = expiringSignal();
    const earlier = AbortSignal.any([signal, unrelated]);
    expire();
    const combined = [AbortSignal.any([earlier, unrelated]), AbortSignal.any([signal, unrelated])];

    for (const reason of await Promise.all(combined.map(abortReasonOf)))
      expect(reason).to.have.property('message', 'expired');
    expect(earlier.aborted).to.equal(true);
  });
});
