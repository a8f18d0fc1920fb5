/** The order of a shutdown, its signals and its deadline. */
import { setMaxListeners } from 'node:events';
import type { Server } from 'node:http';
import { convertProcessSignalToExitCode } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { abortLeasesForExit } from '../../api/addOns';
import type { Lock } from '../../api/Lock';
import { InFlight } from '../../runtime/InFlight';
import { settlesWithin } from '../../runtime/sleep';
import { MAX_TIMER_MS, stallSafeTimer } from '../../runtime/Timer';
import { areInUse, describeLocksInUse, hasWaitingCalls, waitUntilUnused, watchNewOpenings } from './locksInUse';
import { flushOutput, tolerateMissingReaders } from './output';
import { ServerCloser } from './ServerCloser';
import { stopClusterWorkers } from './stopClusterWorkers';
import { stoppingController } from './stoppingController';
import { watchCallbacks } from './watchCallbacks';

/** Kubernetes and ECS kill a process 30 s after SIGTERM. */
const DEFAULT_DEADLINE_MS = 25_000;

/** Under npm, one Ctrl+C arrives twice. A SIGINT within this time of the first signal is taken for such a copy. */
const DOUBLED_SIGNAL_MS = 1_000;

interface Step {
  /** What the messages call it. */
  readonly name: string;
  readonly run: () => unknown;
}

export class Shutdown {
  #deadlineMs = DEFAULT_DEADLINE_MS;
  /** Whether any call has passed an entry in `stop`. */
  #hasStopEntry = false;
  #state: 'serving' | 'stopping' | 'interruptible' = 'serving';
  /** The deadline on the monotonic clock. */
  #endMs = Infinity;
  /** How many callbacks of `withLock` and `using` are running under any lock. It is set at the signal. */
  #countCallbacks = (): number => 0;
  readonly #stopping = stoppingController();
  readonly #locks = new Set<Lock>();
  readonly #stops: Step[] = [{ name: 'the workers of the cluster', run: stopClusterWorkers }];
  readonly #servers: { readonly name: string; readonly closer: ServerCloser }[] = [];
  readonly #cleanUps: Step[] = [];
  readonly #runningSteps = new Set<Step>();
  readonly #inFlight = new InFlight();

  constructor() {
    if (!isMainThread)
      process.emitWarning('shutDownOnSignal() has no effect in a worker thread, which gets no signals');
    // Each open stream of the application may listen to the signal, which is no leak.
    setMaxListeners(Infinity, this.#stopping.signal);
    process.on('SIGTERM', () => this.#begin('SIGTERM'));
    process.on('SIGINT', () =>
      this.#state === 'interruptible' ? this.#giveUp('was interrupted') : this.#begin('SIGINT'),
    );
  }

  /** It has no effect after the signal. */
  setDeadline(ms: number): void {
    this.#deadlineMs = ms;
  }

  addLock(lock: Lock): void {
    this.#locks.add(lock);
  }

  /** A signal can arrive while the service is still starting, so an entry that comes too late begins at once. */
  addStop(name: string, run: () => unknown): void {
    this.#hasStopEntry = true;
    if (this.#state === 'serving') this.#stops.push({ name, run });
    else this.#start({ name, run });
  }

  addServer(name: string, server: Server): void {
    const closer = new ServerCloser(server);
    this.addStop(name, () => closer.finishResponses());
    this.#servers.push({ name, closer });
  }

  /** What was created later may depend on what was created earlier, so it is closed first. */
  addCleanUp(run: () => unknown): void {
    this.#cleanUps.unshift({ name: 'cleanUp', run });
  }

  #begin(signal: NodeJS.Signals): void {
    if (this.#state !== 'serving') return;
    this.#state = 'stopping';
    // If a step blocks the event loop, the copy of the signal must still be read before this timer fires.
    stallSafeTimer(DOUBLED_SIGNAL_MS, () => (this.#state = 'interruptible'));
    void this.#shutDown(this.#deadlineMs, convertProcessSignalToExitCode(signal));
  }

  async #shutDown(deadlineMs: number, interruptedCode: number): Promise<void> {
    const deadline = setTimeout(() => this.#giveUp(`has timed out at its deadline of ${deadlineMs} ms`), deadlineMs);
    this.#endMs = performance.now() + deadlineMs;
    tolerateMissingReaders();
    this.#countCallbacks = watchCallbacks();
    let hasHadWork = this.#hasWork();
    this.#stopping.abort();
    await this.#runTogether(this.#stops);
    hasHadWork ||= this.#hasWork();
    await this.#finishWork(hasHadWork);
    const hasLateWork = areInUse(this.#locks);
    await this.#runTogether([...this.#locks].map((lock) => ({ name: 'the drain', run: () => drain(lock) })));
    await this.#disconnect(hasLateWork);
    for (let step = this.#cleanUps.shift(); step !== undefined; step = this.#cleanUps.shift())
      await this.#runTogether([step]);
    // All work has finished, so a reader that is still behind at the deadline does not make the shutdown a failure.
    clearTimeout(deadline);
    await this.#runTogether([{ name: 'the reader of the output', run: () => flushOutput(this.#remainingMs()) }]);
    reportUnfinishedCallbacks(this.#countCallbacks());
    // A program with an entry in `stop` has said how its work ends. Any other may be a script that is cut off here, and
    // with the code 0, its scheduler would take the work for done.
    if (!this.#hasStopEntry) process.exitCode ??= interruptedCode;
    // PM2's agent, or any connection that the application has left open, would keep the process alive.
    process.exit();
  }

  #remainingMs(): number {
    return Math.max(0, this.#endMs - performance.now());
  }

  #hasWork(): boolean {
    return areInUse(this.#locks) || this.#countCallbacks() > 0;
  }

  /** Lets the work finish while the locks are open, including the work that the end of a connection starts. */
  async #finishWork(hasHadWork: boolean): Promise<void> {
    // A callback under a lock that was not passed gets only half of the time, because `cleanUp` may be what ends it.
    const callbacksEndMs = performance.now() + this.#remainingMs() / 2;
    const hasCallbacks = (): boolean => this.#countCallbacks() > 0 && performance.now() < callbacksEndMs;
    await this.#serveCalls(hasCallbacks);
    // The remaining holders still need their WebSockets for their answers.
    if (areInUse(this.#locks)) return;
    // A WebSocket's timers run until it is disconnected, and its `close` listeners run then. If the lock had closed,
    // they would fail, and an unhandled rejection would skip `cleanUp`.
    const isFirstCallWaiting = watchNewOpenings(this.#locks);
    await this.#disconnect(hasHadWork);
    await this.#runOnServers((closer) => closer.waitForCloseListeners());
    await this.#serveCalls(() => hasCallbacks() || isFirstCallWaiting());
  }

  /** `close` fails the calls that still wait. They get half of the remaining time, and their work the other half. */
  #serveCalls(hasOtherWork: () => boolean): Promise<void> {
    const run = async (): Promise<void> => {
      await settlesWithin(waitUntilUnused(this.#locks, hasOtherWork), this.#remainingMs() / 2);
      if (hasWaitingCalls(this.#locks))
        console.error(`The shutdown cancels the calls that still wait for a lock. ${describeLocksInUse(this.#locks)}`);
    };
    return this.#runTogether([{ name: 'the calls that use a lock', run }]);
  }

  /** @param waitsForAnswers whether holders have just finished. Their answers get half of the remaining time */
  #disconnect(waitsForAnswers: boolean): Promise<void> {
    return this.#runOnServers(async (closer) => {
      await closer.discardInput();
      if (waitsForAnswers) await settlesWithin(closer.waitForAnswers(), this.#remainingMs() / 2);
      closer.disconnect();
    });
  }

  #runOnServers(run: (closer: ServerCloser) => Promise<void>): Promise<void> {
    return this.#runTogether(this.#servers.map(({ name, closer }) => ({ name, run: () => run(closer) })));
  }

  /** Also waits for the entries of `stop` that are added meanwhile. */
  async #runTogether(steps: readonly Step[]): Promise<void> {
    for (const step of steps) this.#start(step);
    await this.#inFlight.waitUntilIdle();
  }

  #start(step: Step): void {
    this.#inFlight.add(this.#run(step));
  }

  async #run(step: Step): Promise<void> {
    const { name, run } = step;
    this.#runningSteps.add(step);
    try {
      await run();
    } catch (error) {
      console.error(`The shutdown continues after an error in ${name}:`, error);
      process.exitCode = 1;
    }
    this.#runningSteps.delete(step);
  }

  /** Prints to the console, because a logger or a process warning may not get its turn before the exit. */
  #giveUp(reason: string): never {
    const names = new Set([...this.#runningSteps].map(({ name }) => name));
    console.error(
      `The shutdown ${reason} while waiting for ${[...names].join(', ')}. ${describeLocksInUse(this.#locks)}`,
    );
    // An abort listener that was written for a lost lock may call `process.exit(0)`, which must not report a success.
    process.on('exit', () => (process.exitCode = 1));
    // A child process that was started with a lease's signal would otherwise go on writing beside the next holder.
    abortLeasesForExit(this.#locks);
    process.exit(1);
  }
}

/** The drain never runs out, because `close` would then tell running work to stop. */
function drain(lock: Lock): Promise<void> {
  return lock.close(null, { drain: MAX_TIMER_MS });
}

function reportUnfinishedCallbacks(count: number): void {
  if (count === 0) return;
  console.error(
    `The shutdown cuts off callbacks of withLock or using (${count} still running). ` +
      'Pass their RedisLock to shutDownOnSignal(), or await them in a function of stop',
  );
  process.exitCode = 1;
}
