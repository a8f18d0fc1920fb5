import { getEventListeners, setMaxListeners } from 'node:events';
import { abortOnRead } from '../../lease/leaseSignal';
import { stoppingController } from './stoppingController';

/** Fires the signal that `shutDownOnSignal` returns, and notices whether the program or a `campaign` uses it. */
export class StoppingSignal {
  readonly #controller = stoppingController();
  #isUsed = false;

  constructor() {
    const { signal } = this.#controller;
    // Each open stream of the application may listen to the signal, which is no leak.
    setMaxListeners(Infinity, signal);
    // A loop that checks `aborted` has no listener. The signal is never due, so a read is only recorded.
    const recordRead = (): false => {
      this.#isUsed = true;
      return false;
    };
    abortOnRead(signal, recordRead, () => {});
  }

  /** Whether the signal has ever been read, or anything depended on it when it fired. */
  get isUsed(): boolean {
    return this.#isUsed;
  }

  fire(): void {
    const { signal } = this.#controller;
    // Node's `AbortSignal.any` neither reads its sources nor listens to them.
    const wasUsed = this.#isUsed || getEventListeners(signal, 'abort').length > 0 || isSourceOfSignal(signal);
    this.#controller.abort();
    // Deno's `abort()` reads the signal, which must not count as a use.
    this.#isUsed = wasUsed;
  }
}

/**
 * Whether `AbortSignal.any` has combined this signal with others. Only an internal property of Node.js shows that.
 * Depending on the release, other signals either lack that property or have it without a value.
 */
function isSourceOfSignal(signal: AbortSignal): boolean {
  const key = Object.getOwnPropertySymbols(signal).find(({ description }) => description === 'kDependantSignals');
  return key !== undefined && Reflect.get(signal, key) !== undefined;
}
