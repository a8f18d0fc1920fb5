/**
 * The calls of this process that want one key, but share no local queue: those for overlapping lists of keys, such as
 * transfers between accounts, and those of the drop-in class. If hundreds of them polled, their process would have no
 * time left to pass the key on.
 *
 * A call that asks the masters for the key, or has just acquired it, *claims* it. A new call that meets a crowd *waits
 * in line* while an earlier call claims one of its keys. It claims nothing meanwhile, so it can neither cause a
 * deadlock nor keep a free key unused. `LinePlace` moves the claims, and `waitInLine` limits the wait.
 */
import { TimerOrigin } from '../runtime/lostTimers';
import { AttemptClock } from './AttemptClock';
import type { LocalWaiter } from './LocalQueue';

/** Up to this many calls for one key cannot keep their process busy, so none of them waits in line. */
const MAX_CALLS_WITHOUT_CROWD = 4;

/** If releases are not announced, the key goes to whoever polls next, and a single call would leave it unused. */
export const MAX_POLLERS = 32;

export class KeyLine<Place extends { readonly waiter: LocalWaiter; readonly arrivalMs: number }> extends TimerOrigin {
  /** In order of arrival. */
  readonly waiting: Place[] = [];
  readonly claims = new Set<Place>();
  readonly clock = new AttemptClock();
  /** This includes the calls that neither wait here nor claim the key, because they are asking for another one. */
  callCount = 0;
  /** The number of claims that makes a later call wait. Refusals can raise it, and a grant resets it. */
  maxClaims = 1;
  /**
   * Whether a local release has ever gone to a waiter outside this line. Holders then claim nothing, so that the next
   * call joins the masters' wait queue before each release. Otherwise that rival would get every second turn.
   */
  hasRival = false;
  latestHolder: LocalWaiter | null = null;
  /** The time of the first refusal since the key last changed hands, on the monotonic clock. */
  stuckSinceMs = Infinity;

  get isCrowded(): boolean {
    return this.callCount > MAX_CALLS_WITHOUT_CROWD;
  }

  get isHeldLocally(): boolean {
    return this.latestHolder?.isExpired === false;
  }

  /** A call from its local queue goes ahead of later ones, or equal lists would each wait for a whole line. */
  add(place: Place): void {
    // A call in line does not poll, so the calls ahead end their backoff, or it would notice a silent release late.
    if (this.waiting.length === 0) for (const { waiter } of this.claims) waiter.wake('recheck');
    const indexAhead = this.waiting.findLastIndex(({ waiter }) => waiter.arrival < place.waiter.arrival);
    this.waiting.splice(indexAhead + 1, 0, place);
  }

  /** Later arrivals count only up to `burstEndMs`, or a transfer might never find two busy accounts unclaimed. */
  blocks({ waiter: { arrival } }: Place, burstEndMs = -Infinity): boolean {
    let room = this.maxClaims;
    if (this.claims.size < room) return false;
    for (const { waiter, arrivalMs } of this.claims)
      if ((waiter.arrival < arrival || arrivalMs <= burstEndMs) && --room === 0) return true;
    return false;
  }

  onAcquired(holder: LocalWaiter): void {
    // In a program that unlocks with DEL, the previous lease is still valid, and no release is announced.
    this.maxClaims = this.isHeldLocally ? MAX_POLLERS : 1;
    this.latestHolder = holder;
    this.stuckSinceMs = Infinity;
  }
}
