/**
 * Lets a lease or a leadership stand in for its own signal. A callback that was written for `redlock` takes its
 * argument for the signal, and would otherwise never see a loss. The types leave these members out, so that the
 * compiler still reports that mistake.
 *
 * Node.js takes any object with `aborted` for a signal, and uses the other members only after it has started the work.
 * Without them, `execFile` would throw, and its child process would run on without the lock.
 *
 * All objects share these functions, because V8 can keep an object in memory for long if its getter is a closure.
 */
export const SIGNAL_MEMBERS: PropertyDescriptorMap = {
  aborted: {
    get(this: HasSignal): boolean {
      return this.signal.aborted;
    },
  },
  reason: {
    get(this: HasSignal): unknown {
      return this.signal.reason;
    },
  },
  addEventListener: {
    value(this: HasSignal, ...args: Parameters<AbortSignal['addEventListener']>): void {
      this.signal.addEventListener(...args);
    },
  },
  removeEventListener: {
    value(this: HasSignal, ...args: Parameters<AbortSignal['removeEventListener']>): void {
      this.signal.removeEventListener(...args);
    },
  },
};

interface HasSignal {
  readonly signal: AbortSignal;
}
