/**
 * Lets calls wait out an outage that this process is about to end, because it is copying locks to the missing masters.
 *
 * A copy scans all keys of its sources, which takes seconds if one of them also holds a cache. A nightly job that is
 * the first to notice a restart has to make that copy itself. If its single attempt failed meanwhile, it would exit,
 * and would lose both its run and the copy. `CallBudget` decides which calls wait, and for how long.
 */
import type { Master } from '../master/Master';
import { isStarting } from '../master/MasterState';
import type { WakeReason } from '../runtime/WakeableTimer';
import type { Outage } from './Outage';

/** How a call sleeps. */
export interface Sleeper {
  /** Resolves at this time on the monotonic clock, or earlier. */
  sleep(deadlineMs: number): Promise<WakeReason>;
  wake(reason: WakeReason): void;
  throwIfCancelled(): void;
}

export class RecoveryWatcher {
  readonly #sleepers = new Set<Sleeper>();

  /**
   * @param isRestoring whether this process is copying locks to a master, or admitting it after that
   * @param wouldFormQuorum whether grants from these masters would be enough for a lock
   */
  constructor(
    private readonly masters: readonly Master[],
    private readonly outage: Pick<Outage, 'isActive'>,
    private readonly isRestoring: (master: Master) => boolean,
    private readonly wouldFormQuorum: (voters: readonly Master[]) => boolean,
  ) {}

  /**
   * Whether there is no quorum, and one of our own copies is bringing it back. Each command of a copy has a timeout, so
   * a copy either advances or fails. Nothing says how a quarantine or the copy of another process will end, so those
   * alone are not worth a wait. But processes that start together may share out the masters, so their copies count
   * beside ours.
   */
  get isInProgress(): boolean {
    const { masters, isRestoring } = this;
    if (this.isInGrace) return true;
    if (!masters.some(isRestoring) || !this.outage.isActive) return false;
    const willVote = (master: Master): boolean =>
      master.canVote || isRestoring(master) || isStarting(master.state) || master.state.kind === 'recovering';
    return this.wouldFormQuorum(masters.filter(willVote));
  }

  /** Whether a master is in its grace period. That ends within a second, so even a single attempt waits for it. */
  get isInGrace(): boolean {
    return this.masters.some((master) => master.isInGrace);
  }

  /** Must be called whenever a master's state changes, or a copy stops. */
  update(): void {
    if (this.#sleepers.size === 0 || this.isInProgress) return;
    for (const sleeper of this.#sleepers) sleeper.wake('ready');
  }

  /**
   * Waits while the recovery is in progress, and returns whether the quorum came back in time.
   *
   * @param deadlineMs on the monotonic clock, or null if the call must not wait
   */
  async wait(sleeper: Sleeper, deadlineMs: number | null): Promise<boolean> {
    if (deadlineMs === null) return false;
    this.#sleepers.add(sleeper);
    try {
      while (this.isInProgress) {
        const reason = await sleeper.sleep(deadlineMs);
        sleeper.throwIfCancelled();
        if (reason === 'timeout') return false;
      }
    } finally {
      this.#sleepers.delete(sleeper);
    }
    return !this.outage.isActive;
  }
}
