/** Deletes the orphaned locks of one master: before the master becomes ready, and with backoff while it is ready. */

import { Backoff } from '../../runtime/Backoff';
import { idleClockMs } from '../../runtime/loadClocks';
import { SlowStart } from '../../runtime/SlowStart';
import { Timer } from '../../runtime/Timer';
import type { ServerConnection } from '../ServerConnection';
import { concernsOneKey, handlingOf, isKeySpecific, type MasterError, notAdmittedError } from '../../protocol/errors';
import type { MasterState } from '../MasterState';
import { type DueOrphan, OrphanedLocks, remainingKeepMs } from './OrphanedLocks';
import { DELETE_ORPHAN, encodeDeleteOrphan } from '../../protocol/release';

/** The most deletions per round trip. A long pipeline would make the votes behind it time out. */
const BATCH_SIZE = 128;

/**
 * Every release adds an orphan while the master is not ready, so under load the list may never be empty. After this
 * many passes the master becomes ready anyway, and the remaining orphans are deleted in the background.
 */
const MAX_PASSES_BEFORE_READY = 3;

/**
 * How many rejected deletions a background pass repeats from each of their queues. A master may reject them
 * for days, and repeating all of them would flood it.
 */
const RETRIES_PER_PASS = 8;

/** Each successful deletion allows this many more, so that the passes grow quickly once the master is repaired. */
const RETRIES_PER_SUCCESS = 2;

/** What the cleaner needs from its master. */
export interface OrphanHost {
  readonly state: MasterState;
  readonly admissionProof: string;
  readonly timeoutMs: number;
  revokeAdmission(error: MasterError): void;
}

export class OrphanCleaner {
  readonly locks = new OrphanedLocks();
  /** The timer of the next background pass. It stays set while that pass runs, so that no second one is scheduled. */
  #timer: Timer | null = null;
  readonly #backoff = new Backoff();
  /**
   * Sizes the batches of the current backlog. After an outage, every process has orphans, and full batches from all of
   * them would make votes time out. It is null until a batch runs in the background or times out.
   */
  #slowStart: SlowStart | null = null;
  /**
   * Whether the deletions before the master's vote have failed since it last voted. Only then do they start slowly too,
   * because on a slow but idle server, each further batch would prolong the outage.
   */
  #hasFailedBeforeVote = false;

  /** @param onDeleted called for each deleted orphan, with the number of keys that still had it */
  constructor(
    private readonly connection: ServerConnection,
    private readonly master: OrphanHost,
    private readonly onDeleted: (orphan: DueOrphan, count: number) => void,
  ) {}

  /**
   * Deletes the orphans, including those that are added in the meantime. The caller makes the master ready in the same
   * tick as the last check.
   *
   * @throws MasterError if the master cannot be used
   */
  async deleteBeforeReady(): Promise<void> {
    // A lasting rejection leaves any number of possible copies, which must not hold up the vote.
    this.locks.queueRejected(Infinity, RETRIES_PER_PASS);
    for (let pass = 1; pass <= MAX_PASSES_BEFORE_READY; pass += 1) {
      await this.#runPass(false).catch((error: MasterError) => {
        // An error about one lock's keys, such as an ACL denial, does not stop the master from voting on other locks.
        if (isKeySpecific(error.message)) return;
        this.#hasFailedBeforeVote = true;
        throw error;
      });
      if (!this.locks.hasDue) break;
    }
    this.#hasFailedBeforeVote = false;
  }

  /** Runs one pass now if the master is ready, and more for its unlikely locks until the deadline. Ignores errors. */
  async deleteNow(deadlineMs: number): Promise<void> {
    this.locks.queueRejected(Infinity);
    while (this.#hasWork()) {
      await this.#runPass(true).catch(() => {});
      if (!this.locks.hasUnlikely || performance.now() >= deadlineMs) return;
    }
  }

  /** Sends the deletion of one orphan now if the master is ready. If that fails, a later pass repeats it. */
  deleteFirst(token: string): void {
    const orphan = this.locks.findDue(token);
    if (orphan !== undefined && this.master.state.kind === 'ready') void this.#delete(orphan, false, []);
  }

  /** Schedules background passes until no orphan is due or the master is no longer ready. */
  schedule(): void {
    if (!this.#hasWork()) return;
    if (this.#timer?.isLost === true) this.stop();
    this.#timer ??= new Timer(() => this.#runScheduledPass(), this.#backoff.next());
  }

  stop(): void {
    this.#timer?.clear();
    this.#timer = null;
  }

  #hasWork(): boolean {
    return this.master.state.kind === 'ready' && this.locks.hasDue;
  }

  #startSlowly(): SlowStart {
    return (this.#slowStart ??= new SlowStart(this.master.timeoutMs, this.connection.roundTrips.minMs, BATCH_SIZE));
  }

  #runScheduledPass(): void {
    this.#startSlowly();
    this.locks.queueRejected(RETRIES_PER_PASS);
    this.#runPass(false)
      .then(
        () => this.#backoff.reset(),
        (error: MasterError) => {
          // Other errors need no handling: the next pass retries, or the next connection does before it is ready.
          if (error.kind === 'unadmitted') this.master.revokeAdmission(error);
        },
      )
      .finally(() => {
        this.#timer = null;
        this.schedule();
      });
  }

  /**
   * Tries to delete as many orphans as there are at the start, so that a pass ends even if more keep arriving. Of the
   * unlikely locks, a pass takes only one batch.
   *
   * @param isUrgent whether to give up after one timeout, even if the connection waits longer for a reply
   * @throws MasterError if a deletion has failed
   */
  async #runPass(isUrgent: boolean): Promise<void> {
    let firstError: MasterError | undefined;
    const batchSize = (): number => (isUrgent ? BATCH_SIZE : (this.#slowStart?.limit ?? BATCH_SIZE));
    this.locks.queueUnlikely(batchSize());
    const isReady = this.master.state.kind === 'ready';
    const isPaced = isReady || this.#hasFailedBeforeVote;
    let remaining = this.locks.size;
    while (remaining > 0) {
      const limit = isPaced ? batchSize() : BATCH_SIZE;
      const batch = this.locks.nextDue(Math.min(remaining, limit));
      if (batch.length === 0) break;
      remaining -= limit;
      const errors = await this.#deleteBatch(batch, isUrgent);
      this.locks.queueRejected(RETRIES_PER_SUCCESS * (batch.length - errors.length));

      // Stop if the connection was lost. A deletion on the next connection is only final once the handshake has killed
      // this one, because an acquire could otherwise still arrive after it. Before the vote, also stop if the master
      // rejects all keys, or every attempt to reconnect would repeat the whole pass.
      const fatalError = errors.find((error) => error.mayHaveRun || !(isReady || concernsOneKey(error)));
      if (fatalError !== undefined) throw fatalError;
      firstError ??= errors[0];
    }
    if (!this.locks.hasDue) this.#slowStart = null;
    if (firstError !== undefined) throw firstError;
  }

  /** Never rejects, but returns the failures. */
  async #deleteBatch(batch: readonly DueOrphan[], isUrgent: boolean): Promise<readonly MasterError[]> {
    const errors: MasterError[] = [];
    const sentIdleMs = idleClockMs();
    await Promise.all(batch.map((orphan) => this.#delete(orphan, isUrgent, errors)));
    if (errors.some(({ kind }) => kind === 'timeout')) this.#startSlowly().onTimedOut();
    else if (!errors.some(({ mayHaveRun }) => mayHaveRun)) this.#slowStart?.onBatchAnswered(sentIdleMs, batch.length);
    return errors;
  }

  /** Never rejects, but appends a failure to `errors`. */
  async #delete(orphan: DueOrphan, isUrgent: boolean, errors: MasterError[]): Promise<void> {
    const keepMs = remainingKeepMs(orphan);
    try {
      const reply = await this.connection.run({
        script: DELETE_ORPHAN,
        numKeys: orphan.keys.length,
        args: [...orphan.keys, ...encodeDeleteOrphan(orphan.token, keepMs, orphan.source.revokeForMs)],
        proof: this.master.admissionProof,
        isUrgent,
        isWanted: () => true,
      });
      // Keep the orphan if the master has lost data, because its recovery may copy the lock back from another master.
      if (typeof reply !== 'number') throw notAdmittedError(this.connection.address);
      this.locks.markDeleted(orphan);
      this.onDeleted(orphan, reply);
    } catch (cause) {
      const error = cause as MasterError;
      errors.push(error);
      if (handlingOf(error.kind) === 'keep') this.locks.markRejected(orphan, concernsOneKey(error));
      else this.locks.postpone(orphan);
    }
  }
}
