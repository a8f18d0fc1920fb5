/**
 * Keeps the locks of a single master through a restart or a failover.
 *
 * There is no peer to copy from, but each holder knows its own locks. So the first process that connects to such a
 * server starts a grace period, in which no process asks for a new lock, and every process writes its locks back.
 * Renewals and releases go on. A holder that comes later writes nothing, because somebody else may have had its lock
 * in between. It hears of its loss from the verification that follows each restart (`DataLossTracker`).
 */
import { MasterError } from '../protocol/errors';
import { startGrace, writeBack } from '../protocol/grace';
import type { RunScript } from '../protocol/Script';
import type { ServerInfo } from '../protocol/ServerInfo';
import { doTimersFire } from '../runtime/lostTimers';
import { onAbort } from '../runtime/onAbort';
import { Stopwatch, systemClock } from '../runtime/Stopwatch';
import { Timer } from '../runtime/Timer';
import type { AdmissionOwner, OwnLock } from './AdmissionOwner';
import type { AdmissionContext } from './guardReading';
import { pagesOf } from './LongLocks';

export class Grace {
  /** The server that was last given this process's locks. It is empty if there is none, or if it hides its restarts. */
  server = '';
  /** When the period of that server ends, on the monotonic clock. */
  #endMs = Infinity;

  constructor(private readonly owner: Pick<AdmissionOwner, 'locksLongerThan' | 'onRestoringStopped'>) {}

  /**
   * Resolves when this process's locks are on the server. The master's `isInGrace` stays set until the period is over.
   *
   * @param youngForMs for how long after its start the server may lack a lock that is still held
   * @throws MasterError if the connection is lost, or a new server rejects writes
   */
  async join(context: AdmissionContext, youngForMs: number): Promise<void> {
    if (this.#isOverOn(context.server)) return;
    const { server, leftMs } = await startGrace(context.runScript, this.server, youngForMs);
    context.signal.throwIfAborted();
    // Under fake timers, the wait would hang the application's test.
    if (leftMs > 0 && doTimersFire()) this.#holdBackAcquires(context, leftMs);
    // On the same server, a missing lock has been deleted on purpose.
    if (leftMs > 0 && server !== this.server) await this.#writeBack(context.runScript, leftMs);
    this.server = server;
    this.#endMs = performance.now() + leftMs;
  }

  /**
   * Whether the handshake has shown the server of the previous connection, whose period is over. Processes reconnect
   * often to an overloaded server, and a further script each time could keep it from recovering.
   */
  #isOverOn({ runId, promotedFrom }: ServerInfo): boolean {
    return runId === this.server && promotedFrom === '' && performance.now() >= this.#endMs;
  }

  /** This does not use `sleep`, which ends with an immediate that a test may have faked by then, and never run. */
  #holdBackAcquires({ master, signal }: AdmissionContext, forMs: number): void {
    master.isInGrace = true;
    const end = (): void => {
      timer.clear();
      removeListener();
      master.isInGrace = false;
      this.owner.onRestoringStopped();
    };
    const timer = new Timer(end, forMs, { isBackground: true });
    const removeListener = onAbort(signal, end);
  }

  /** Each process has only one page in flight, or a fleet would overload a server that has just come back. */
  async #writeBack(runScript: RunScript, leftMs: number): Promise<void> {
    const stopwatch = new Stopwatch(systemClock);
    for (const page of pagesOf(this.owner.locksLongerThan(0))) {
      const elapsedMs = Math.floor(stopwatch.elapsedMs());
      // The server would refuse the rest, and the master is not ready until this returns.
      if (elapsedMs >= leftMs) return;
      const held = page
        .filter(({ source, ttlMs }) => !source.isReleased && ttlMs > elapsedMs)
        .map((lock) => ({ ...lock, ttlMs: lock.ttlMs - elapsedMs }));
      if (held.length > 0) await writePage(runScript, held);
    }
  }
}

/**
 * A rejection does not fail the admission, because the locks that the server has kept must still be released.
 *
 * @throws MasterError if no reply arrives
 */
async function writePage(runScript: RunScript, locks: readonly OwnLock[]): Promise<void> {
  try {
    await writeBack(runScript, locks);
  } catch (error) {
    if (!(error instanceof MasterError) || error.replyCode === null) throw error;
    // A sharded server accepts the keys of one script only if they have a common hash tag.
    if (error.kind === 'cross-slot' && locks.length > 1) {
      await Promise.all(locks.map((lock) => writePage(runScript, [lock])));
    }
  }
}
