/**
 * Decides when the connections of one lock write the commands that they hold back (see `WriteBatcher`).
 *
 * They normally wait for the end of the turn of the event loop. Each request of an HTTP service has a callback, and so
 * a tick, of its own, and only a turn contains several.
 *
 * But once a command has been written, the others follow by the end of that tick. A release could otherwise be answered
 * while it is still held back for another master, or while the other releases of its tick are. If the caller then
 * exited or blocked, those locks would stay.
 */

import { atEndOfTick, atEndOfTurn } from '../../runtime/deferral';
import { LostTimerGuard } from '../../runtime/lostTimers';

/**
 * After a longer turn, batches end with their tick until a turn is short again. In a process that computes in chunks,
 * an acquire would otherwise wait for one chunk and its reply for the next, so that every grant could be too late.
 */
const MAX_TURN_MS = 100;

export class SharedBatch {
  /** For each connection that holds commands back, the function that writes them. */
  readonly #flushes: (() => void)[] = [];
  #endsWithTick = false;
  #lastTurnMs = 0;
  /** The callback that ends a batch can be lost like a timer, which would hold its commands back for ever. */
  readonly timerGuard = new LostTimerGuard(() => this.#end());

  /** Calls `flush` when the open batch ends. It opens one if necessary. */
  join(flush: () => void): void {
    if (this.#flushes.push(flush) > 1) return;
    if (this.#endsWithTick || this.#lastTurnMs > MAX_TURN_MS) atEndOfTick(this.#end);
    const openedMs = performance.now();
    atEndOfTurn(() => {
      this.#lastTurnMs = performance.now() - openedMs;
      this.#end();
    });
  }

  /** Makes the open batch, or else the next one, end with its tick. */
  endWithTick(): void {
    if (this.#endsWithTick) return;
    this.#endsWithTick = true;
    if (this.#flushes.length > 0) atEndOfTick(this.#end);
  }

  readonly #end = (): void => {
    for (const flush of this.#flushes.splice(0)) flush();
    this.#endsWithTick = false;
  };
}
