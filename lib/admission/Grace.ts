/**
 * Keeps the locks of a single master through a restart or a failover.
 *
 * There is no peer to copy from, but each holder knows its own locks. So the first process that connects to such a
 * server starts a grace period, in which no process asks for a new lock, and every process writes its locks back.
 * Renewals and releases go on. A holder that comes later writes nothing, because somebody else may have had its lock
 * in between. It hears of its loss from the verification that follows each change of the server.
 */
import type { Candidate } from '../master/Master';
import { MasterError } from '../protocol/errors';
import { startGrace, writeBack } from '../protocol/grace';
import type { RunScript } from '../protocol/Script';
import { isDurable, type ServerInfo } from '../protocol/ServerInfo';
import { doTimersFire } from '../runtime/lostTimers';
import { onAbort } from '../runtime/onAbort';
import { Stopwatch, systemClock } from '../runtime/Stopwatch';
import { Timer } from '../runtime/Timer';
import type { AdmissionOwner } from './AdmissionOwner';
import type { AdmissionContext } from './guardReading';
import { heartbeatIntervalMs } from './membership';
import { isUnreleased, type OwnLock, pagesOf } from './ownLocks';
import { SingleMasterChecks } from './SingleMasterChecks';

interface GraceOwner extends Pick<AdmissionOwner, 'locksLongerThan'> {
  /** Called after a restart or a promotion, before the master is ready. It may lack locks despite the write-back. */
  onServerChanged(master: Candidate): void;
  onGraceEnded(): void;
}

export class Grace {
  readonly #checks: SingleMasterChecks;
  /** The server that was last given this process's locks. It is empty if there is none, or if it hides its restarts. */
  #server = '';
  /** When the period of that server ends, on the monotonic clock. */
  #endMs = Infinity;
  #isActive = false;
  #isClosed = false;

  /** @param isDurable `options.durable` */
  constructor(
    private readonly guardMs: number,
    private readonly isDurable: boolean,
    private readonly owner: GraceOwner,
  ) {
    this.#checks = new SingleMasterChecks(heartbeatIntervalMs(guardMs), owner);
  }

  /** Whether the server waits for holders to write their locks back, and must not be asked for a new one. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /**
   * Resolves when this process's locks are on the server. The period usually goes on after that.
   *
   * @throws MasterError if the connection is lost, or a new server rejects writes
   */
  async join(context: AdmissionContext): Promise<void> {
    if (!this.#isOverOn(context.server)) await this.#restoreLocks(context);
    // Nothing is written back to a server that hides its restarts, so its locks need no checks.
    if (this.#server === '' || this.#isClosed) this.#checks.stop();
    else this.#checks.start(context);
  }

  /** Starts the timer of the checks again, in case a test has replaced the timers. */
  onMasterStateChange(): void {
    this.#checks.schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#checks.stop();
  }

  /** For how long after its start the server may lack a lock that is still held. */
  youngForMs({ master, server }: AdmissionContext): number {
    // A durable server that is empty has lost its files, or else it would have at least the guard record or a lock.
    const hasKeptData = this.isDurable && isDurable(server) && server.keyCounts.has(master.endpoint.db);
    return hasKeptData ? 0 : this.guardMs;
  }

  async #restoreLocks(context: AdmissionContext): Promise<void> {
    const { server, leftMs } = await startGrace(context.runScript, this.#server, this.youngForMs(context));
    context.signal.throwIfAborted();
    // Under fake timers, the wait would hang the application's test.
    if (leftMs > 0 && doTimersFire()) this.#holdBackAcquires(context.signal, leftMs);
    // On the same server, a missing lock has been deleted on purpose.
    if (server !== this.#server) {
      if (!(await this.#writeBack(context.runScript, leftMs))) this.#checks.onLocksMayBeLost();
      if (this.#server !== '') this.owner.onServerChanged(context.master);
    }
    this.#server = server;
    this.#endMs = performance.now() + leftMs;
  }

  /**
   * Whether the handshake has shown the server of the previous connection, whose period is over. Processes reconnect
   * often to an overloaded server, and a further script each time could keep it from recovering.
   */
  #isOverOn({ runId, promotedFrom }: ServerInfo): boolean {
    return runId === this.#server && promotedFrom === '' && performance.now() >= this.#endMs;
  }

  /** This does not use `sleep`, which ends with an immediate that a test may have faked by then, and never run. */
  #holdBackAcquires(signal: AbortSignal, forMs: number): void {
    this.#isActive = true;
    const end = (): void => {
      timer.clear();
      removeListener();
      this.#isActive = false;
      this.owner.onGraceEnded();
    };
    const timer = new Timer(end, forMs, { isBackground: true });
    const removeListener = onAbort(signal, end);
  }

  /**
   * Each process has only one page in flight, or a fleet would overload a server that has just come back.
   *
   * @returns whether the server has accepted all pages
   */
  async #writeBack(runScript: RunScript, leftMs: number): Promise<boolean> {
    const stopwatch = new Stopwatch(systemClock);
    let isComplete = true;
    for (const page of pagesOf(this.#checks.locksToWriteBack())) {
      const elapsedMs = Math.floor(stopwatch.elapsedMs());
      // The server would refuse the rest, and the master is not ready until this returns.
      if (elapsedMs >= leftMs) return false;
      const held = page
        .filter((lock) => isUnreleased(lock) && lock.ttlMs > elapsedMs)
        .map((lock) => ({ ...lock, ttlMs: lock.ttlMs - elapsedMs }));
      if (held.length > 0 && !(await writePage(runScript, held))) isComplete = false;
    }
    return isComplete;
  }
}

/**
 * A rejection does not fail the admission, because the locks that the server has kept must still be released.
 *
 * @returns whether the server has accepted the page
 * @throws MasterError if no reply arrives
 */
async function writePage(runScript: RunScript, locks: readonly OwnLock[]): Promise<boolean> {
  try {
    return await writeBack(runScript, locks);
  } catch (error) {
    if (!(error instanceof MasterError) || error.replyCode === null) throw error;
    if (error.kind !== 'cross-slot' || locks.length === 1) return false;
    // A sharded server accepts the keys of one script only if they have a common hash tag.
    return (await Promise.all(locks.map((lock) => writePage(runScript, [lock])))).every(Boolean);
  }
}
