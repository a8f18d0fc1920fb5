/** Renews the `autoRenew` leases of a session every third of their TTL, which leaves two thirds for retries if one fails. */
import { MAX_CONCURRENT_ROUNDS } from '../quorum/RoundLimiter';
import { SharedTimer } from '../time/Timer';
import type { Lease } from './Lease';

/** What the renewer needs from a lease. */
export type Renewable = Pick<
  Lease,
  'remaining' | 'isValid' | 'verify' | 'watchExpiry' | 'remainingMaxHoldMs' | 'renew'
>;

interface Renewal {
  readonly lease: Renewable;
  readonly ttlMs: number;
  /** When the next renewal is due, on the monotonic clock. Infinity while none is scheduled. */
  dueMs: number;
}

/** Renewals stop when less than this is left of `maxHold`. */
const MIN_RENEWAL_MS = 10;

/**
 * The fraction of the concurrent rounds that renewals may use. Thousands of leases can be due at once, and after a
 * stall all are. Without this cap, every other round would have to wait for the last of them.
 */
const CAPACITY_FRACTION = 0.75;

/**
 * Due times are rounded down to a multiple of this, so that many renewals share one timer and one write to each master.
 */
const BATCH_WINDOW_MS = 25;

export class Renewer {
  readonly #batchesByDueMs = new Map<number, Map<Renewable, Renewal>>();
  readonly #renewals = new WeakMap<Renewable, Renewal>();
  /** The renewals that are due but not yet started, sorted so that the lease that expires first is at the end. */
  readonly #backlog: { readonly renewal: Renewal; readonly expiresAtMs: number }[] = [];
  #inFlight = 0;
  readonly #timer = new SharedTimer((nowMs) => this.#onTimer(nowMs));
  #isClosed = false;

  /** @param roundCapacity returns the current limit on concurrent rounds */
  constructor(private readonly roundCapacity = (): number => MAX_CONCURRENT_ROUNDS) {}

  /** Starts renewing a lease, each time to `ttlMs`. */
  add(lease: Renewable, ttlMs: number): void {
    // If renewals fail until the lease expires, its holder must be told even though it never looks at the lease.
    lease.watchExpiry();
    const renewal = { lease, ttlMs, dueMs: Infinity };
    this.#renewals.set(lease, renewal);
    this.#schedule(renewal, renewalDelayMs(renewal));
  }

  /** Whether this lease is renewed automatically. */
  has(lease: Renewable): boolean {
    return this.#renewals.has(lease);
  }

  /** Brings the next renewal forward after `extend` has shortened a lease, which might otherwise expire before it. */
  reschedule(lease: Renewable): void {
    const renewal = this.#renewals.get(lease);
    if (renewal !== undefined) this.#schedule(renewal, lease.remaining() / 3);
  }

  /** Forgets a lease that has ended. Its next renewal may be days away, and would keep it in memory. */
  remove(lease: Renewable): void {
    const renewal = this.#renewals.get(lease);
    if (renewal !== undefined) this.#unschedule(renewal);
    this.#renewals.delete(lease);
  }

  #unschedule(renewal: Renewal): void {
    const batch = this.#batchesByDueMs.get(renewal.dueMs);
    if (batch?.delete(renewal.lease) === true && batch.size === 0) this.#batchesByDueMs.delete(renewal.dueMs);
    renewal.dueMs = Infinity;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
    this.#batchesByDueMs.clear();
    this.#backlog.length = 0;
  }

  /** Schedules the next renewal, unless an earlier one is scheduled already. */
  #schedule(renewal: Renewal, delayMs: number): void {
    if (this.#isClosed) return;
    const stepMs = Math.max(1, Math.min(BATCH_WINDOW_MS, Math.floor(renewal.ttlMs / 30)));
    const dueMs = Math.floor((performance.now() + delayMs) / stepMs) * stepMs;
    if (renewal.dueMs <= dueMs) return;
    this.#unschedule(renewal);
    const batch = this.#batchesByDueMs.get(dueMs) ?? new Map<Renewable, Renewal>();
    this.#batchesByDueMs.set(dueMs, batch.set(renewal.lease, renewal));
    renewal.dueMs = dueMs;
    this.#timer.start(dueMs);
  }

  #onTimer(nowMs: number): void {
    const clockMs = performance.now();
    let nextMs = Infinity;
    for (const [dueMs, batch] of this.#batchesByDueMs) {
      if (dueMs > nowMs) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      this.#batchesByDueMs.delete(dueMs);
      for (const renewal of batch.values()) {
        this.#backlog.push({ renewal, expiresAtMs: clockMs + renewal.lease.remaining() });
      }
    }
    this.#backlog.sort((left, right) => right.expiresAtMs - left.expiresAtMs);
    this.#startBacklog();
    this.#timer.start(nextMs);
  }

  #startBacklog(): void {
    while (this.#inFlight < CAPACITY_FRACTION * this.roundCapacity()) {
      const renewal = this.#backlog.pop()?.renewal;
      if (renewal === undefined) return;
      this.#inFlight += 1;
      void this.#renew(renewal).finally(() => {
        this.#inFlight -= 1;
        this.#startBacklog();
      });
    }
  }

  async #renew(renewal: Renewal): Promise<void> {
    const { lease, ttlMs } = renewal;
    renewal.dueMs = Infinity;
    // `verify` ends an expired lease for good. If it expired because the wall clock was set forward, it would otherwise
    // look valid again once the clock is set back.
    if (!lease.isValid()) return lease.verify();
    const chooseTtl = (): number => {
      const cappedTtlMs = Math.min(ttlMs, lease.remainingMaxHoldMs());
      // A renewal never shortens a lease that its holder has extended further. The extension itself applies the
      // `maxHold` cap.
      return cappedTtlMs >= MIN_RENEWAL_MS && cappedTtlMs > lease.remaining() ? ttlMs : 0;
    };
    let nextMs: number;
    try {
      // After a renewal up to `maxHold`, little validity is no reason to hurry, because no round could add to it.
      const reachesMaxHold = lease.remainingMaxHoldMs() <= ttlMs;
      await lease.renew(chooseTtl);
      nextMs = reachesMaxHold ? ttlMs / 3 : renewalDelayMs(renewal);
    } catch {
      // Silence decides nothing: the old validity stands, and the renewal is retried while it lasts.
      nextMs = Math.min(ttlMs / 10, lease.remaining() / 3);
    }
    if (!lease.isValid()) return lease.verify();
    if (lease.remainingMaxHoldMs() >= MIN_RENEWAL_MS) this.#schedule(renewal, nextMs);
  }
}

/** A third of the TTL, unless the round that granted it was so slow that the lease would be about to expire by then. */
function renewalDelayMs({ lease, ttlMs }: Renewal): number {
  return Math.min(ttlMs / 3, lease.remaining() / 2);
}
