/**
 * Decides when the connections of one lock write the commands that they hold back (see `WriteBatcher`).
 *
 * They normally wait for the end of the turn of the event loop. Each request of an HTTP service has a callback, and so
 * a tick, of its own, and only a turn contains several.
 *
 * But once one master has been sent a command, the others get theirs by the end of that tick. A quorum could otherwise
 * answer a release that is still held back for the remaining master. If the caller then exited or blocked, that master
 * would keep the lock.
 */

import { atEndOfTick, atEndOfTurn } from '../../runtime/deferral';
import { LostTimerGuard } from '../../runtime/lostTimers';

export class SharedBatch {
  /** For each connection that holds commands back, the function that writes them. */
  readonly #flushes: (() => void)[] = [];
  #endsWithTick = false;
  /** The callback that ends a batch can be lost like a timer, which would hold its commands back for ever. */
  readonly timerGuard = new LostTimerGuard(() => this.#end());

  /** Calls `flush` when the open batch ends. It opens one if necessary. */
  join(flush: () => void): void {
    if (this.#flushes.push(flush) > 1) return;
    if (this.#endsWithTick) atEndOfTick(this.#end);
    else atEndOfTurn(this.#end);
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
