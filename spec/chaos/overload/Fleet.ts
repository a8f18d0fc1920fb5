/** The workload of `npm run chaos -- --overload`: instances that hold some locks, while short calls keep arriving. */
import { setTimeout as sleep } from 'node:timers/promises';
import { gate } from '../../support/gate';
import type { Random } from '../../support/Random';
import type { Instance } from './instances';
import { STALL_MS, type Call, type History } from './verdict';

export class Fleet {
  /** When this process last came out of a stall, on the monotonic clock. */
  lastStallEndMs = -Infinity;
  readonly #calls: Call[] = [];
  readonly #heldSignals: AbortSignal[] = [];
  readonly #closing = gate();
  #longestStallMs = 0;

  constructor(
    private readonly instances: readonly Instance[],
    private readonly random: Random,
  ) {}

  /** Lets each instance acquire one lock, which it renews until the fleet closes. */
  async holdLocks(): Promise<void> {
    for (const [index, instance] of this.instances.entries()) {
      const signal = await new Promise<AbortSignal>((resolve, reject) => {
        const work = (granted: AbortSignal): Promise<void> => {
          resolve(granted);
          return this.#closing.passed;
        };
        instance.withLock(`held/${index}`, work).catch(reject);
      });
      this.#heldSignals.push(signal);
    }
  }

  /**
   * Starts calls at a fixed rate, whether or not the earlier ones have finished. Callers that waited for their previous
   * call would slow down with the masters, and could not keep them overloaded.
   *
   * @param endMs returns when to stop, on the monotonic clock
   */
  async sendCalls(perSecond: number, endMs: () => number): Promise<void> {
    for (let dueMs = performance.now(); dueMs < endMs(); dueMs += 1000 / perSecond) {
      const delayMs = dueMs - performance.now();
      if (delayMs > 0) await sleep(delayMs);
      const nowMs = performance.now();
      this.#longestStallMs = Math.max(this.#longestStallMs, nowMs - dueMs);
      if (nowMs - dueMs >= STALL_MS) this.lastStallEndMs = nowMs;
      this.#call(dueMs);
    }
  }

  history(): History {
    const lostLocks = this.#heldSignals.filter(({ aborted }) => aborted).length;
    return { calls: [...this.#calls], lostLocks, longestStallMs: this.#longestStallMs };
  }

  async close(): Promise<void> {
    this.#closing.open();
    await Promise.all(this.instances.map((instance) => instance.close()));
  }

  /** Each call has a key of its own, so contention is never the reason for a failure. */
  #call(arrivedMs: number): void {
    const index = this.#calls.length;
    this.#calls.push({ kind: 'pending', arrivedMs });
    const call = this.random.pick(this.instances).withLock(`orders/${index}`, async () => {});
    call.then(
      () => (this.#calls[index] = { kind: 'succeeded', arrivedMs, tookMs: performance.now() - arrivedMs }),
      () => (this.#calls[index] = { kind: 'failed', arrivedMs }),
    );
  }
}
