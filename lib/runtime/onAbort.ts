/** Lets any number of callbacks share one listener on an AbortSignal. */

interface SharedListener {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const sharedListeners = new WeakMap<AbortSignal, SharedListener>();

/**
 * Calls back when the signal fires. Thousands of waiters may use the same signal. With a listener for each, Node would
 * warn of a leak above ten, and would scan the whole list whenever one is added or removed.
 *
 * @returns a function that removes the callback
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const { callbacks, listener } = sharedListeners.get(signal) ?? addSharedListener(signal);
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return;
    // Node keeps a signal from `AbortSignal.any` in memory for as long as it has a listener.
    signal.removeEventListener('abort', listener);
    sharedListeners.delete(signal);
  };
}

/**
 * Aborts a controller as soon as one of the signals has fired, with the reason of that signal.
 *
 * `AbortSignal.any` cannot be undone, and only a controller can also be aborted for a reason of its own.
 *
 * @returns a function that disconnects the controller from the signals
 */
export function abortOnAny(controller: AbortController, signals: readonly AbortSignal[]): () => void {
  const removers = signals.map((signal) => onAbort(signal, () => controller.abort(signal.reason)));
  const fired = signals.find(({ aborted }) => aborted);
  if (fired !== undefined) controller.abort(fired.reason);
  return () => removers.forEach((remove) => remove());
}

function addSharedListener(signal: AbortSignal): SharedListener {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of [...callbacks]) callback();
  };
  const shared = { callbacks, listener };
  sharedListeners.set(signal, shared);
  signal.addEventListener('abort', listener, { once: true });
  return shared;
}
