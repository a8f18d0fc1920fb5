import { RESERVATION_MS } from '../../../lib/protocol/constants';
import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import { WAITERS } from '../schedule/regions';
import type { Regions } from '../schedule/Schedule';
import type { Violations } from './Violations';

/**
 * Checks that a free key reaches some waiter within a bounded number of round trips, in a schedule with regions.
 *
 * It looks at the clients' leases instead of the masters' keys. Waiters that block each other keep winning a minority of the
 * masters, so the key is hardly ever free on all of them, and `CallChecker` would notice nothing.
 */
export class TurnChecker {
  readonly #maxIdleMs: number;
  /** Since when some client has been waiting while none holds a lock. */
  #idleSinceMs: number | null = null;

  constructor(
    private readonly environment: Environment,
    private readonly clients: readonly Client[],
    private readonly violations: Violations,
    { roundTripsMs, quorum }: Regions,
  ) {
    const majority = Math.floor((roundTripsMs[0]?.length ?? 0) / 2) + 1;
    const roundTrips = quorum > majority ? MAX_ROUND_TRIPS_ABOVE_MAJORITY : MAX_ROUND_TRIPS;
    this.#maxIdleMs = roundTrips * Math.max(...roundTripsMs.flat()) + RESERVATION_MS;
  }

  afterEvent(): void {
    const { nowMs } = this.environment;
    const waiting = this.clients.flatMap(({ calls }) => [...calls]).find(({ waitsFor }) => waitsFor !== null);
    if (waiting === undefined || this.clients.some(({ leases }) => leases.length > 0)) {
      this.#idleSinceMs = null;
      return;
    }
    this.#idleSinceMs ??= nowMs;
    if (nowMs - this.#idleSinceMs <= this.#maxIdleMs) return;
    this.#idleSinceMs = null;
    const what = `${waiting.client.name}: ${waiting.name}, as ${waiting.lockKind}`;
    this.violations.add('slow grant', `${what}, is waiting although nobody has held a lock for ${this.#maxIdleMs} ms`);
  }
}

/**
 * The bound, in the longest round trips of the layout. A turn usually takes two or three, but at the start of a burst each
 * waiter may win a master with an attempt that it has to roll back. One reservation may also expire unused.
 */
const MAX_ROUND_TRIPS = WAITERS;

/** With a higher quorum, fewer such attempts are enough to block the first waiter. */
const MAX_ROUND_TRIPS_ABOVE_MAJORITY = 2 * WAITERS;
