/** The parent's handle on one chaos worker. The worker runs worker.ts, and exits when the parent does. */
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nowMs } from './clock';
import type { WorkerEnd, WorkerRecord } from './checker';
import type { Job, Order, Report } from './messages';
import type { Pause } from './deadlines';
import { readLog } from './WorkerLog';
import { Child } from '../support/Child';

const WORKER = join(__dirname, 'worker.ts');

export class WorkerProcess {
  /** Resolves when the worker has opened its RedisLock, or has exited. */
  readonly opened: Promise<void>;
  /** Resolves when the worker can use every master, or has exited. */
  readonly recovered: Promise<void>;
  readonly #exited: Promise<void>;
  readonly #child: Child<Order>;
  readonly #spawnedMs = nowMs();
  readonly #pauses: Pause[] = [];
  #pausedMs: number | null = null;
  #hasRecovered = false;
  #wasToldToStop = false;
  #end: WorkerEnd | null = null;
  #onOpen = (): void => {};
  #onRecovered = (): void => {};

  /** @param index the number of the worker, which its replacement inherits */
  constructor(
    readonly index: number,
    private readonly job: Job,
  ) {
    // The process may be killed before it writes its first line.
    closeSync(openSync(job.log, 'a'));
    const stderr = openSync(this.#errorFile, 'w');
    try {
      const stdio = ['ignore', 'ignore', stderr, 'ipc'] as const;
      this.#child = new Child(WORKER, [JSON.stringify(job)], { stdio: [...stdio] });
    } finally {
      closeSync(stderr);
    }
    this.#exited = this.#child.exited.then(
      () => {},
      (error: Error) => this.#fail(`could not be started: ${error.message}`),
    );
    const isOpen = new Promise<void>((resolve) => (this.#onOpen = resolve));
    const hasRecovered = new Promise<void>((resolve) => (this.#onRecovered = resolve));
    this.opened = Promise.race([isOpen, this.#exited]);
    this.recovered = Promise.race([hasRecovered, this.#exited]);
    this.#child.process.on('message', (report) => this.#onReport(report as Report));
  }

  get name(): string {
    return this.job.name;
  }

  /** Whether the worker has reported that it can use every master. */
  get hasRecovered(): boolean {
    return this.#hasRecovered;
  }

  get pid(): number | undefined {
    return this.#child.process.pid;
  }

  /** Suspends the process. From its point of view, the clock jumps. */
  pause(): void {
    if (this.#pausedMs !== null || this.#child.hasExited) return;
    this.#pausedMs = nowMs();
    this.#child.pause();
  }

  /** Resumes the process. Has no effect if it is not suspended. */
  resume(): void {
    if (this.#pausedMs === null) return;
    this.#child.resume();
    this.#pauses.push({ fromMs: this.#pausedMs, toMs: nowMs() });
    this.#pausedMs = null;
  }

  async kill(): Promise<void> {
    if (!this.#child.hasExited) this.#end ??= { kind: 'killed', atMs: nowMs() };
    this.#child.process.kill('SIGKILL');
    await this.#exited;
    this.resume();
  }

  requestRecoveryReport(): void {
    this.#send({ kind: 'report-recovery' });
  }

  /** Tells the worker to close its RedisLock and exit. It counts as failed if that takes longer than `withinMs`. */
  async stop(withinMs: number): Promise<void> {
    this.resume();
    // A process that has already exited did not stop because we told it to.
    this.#wasToldToStop = !this.#child.hasExited;
    this.#send({ kind: 'stop' });
    const timer = setTimeout(() => {
      this.#fail(`was still running ${withinMs} ms after it was told to stop`);
      this.#child.process.kill('SIGKILL');
    }, withinMs);
    await this.#exited;
    clearTimeout(timer);
  }

  /** The worker's record. Call this only after it has exited. */
  record(): WorkerRecord {
    const { exitCode, signalCode } = this.#child.process;
    const hasStopped = this.#wasToldToStop && exitCode === 0;
    if (this.#end === null && !hasStopped) this.#fail(`terminated by ${signalCode ?? `exit code ${exitCode}`}`);
    const end = this.#end ?? { kind: 'stopped' };
    return { name: this.name, events: readLog(this.job.log), pauses: this.#pauses, end };
  }

  get #errorFile(): string {
    return `${this.job.log}.err`;
  }

  #send(order: Order): void {
    // The process may exit at any moment. The exit listener reports that, so a failed send is ignored.
    this.#child.send(order).catch(() => {});
  }

  #fail(reason: string): void {
    const stderr = readFileSync(this.#errorFile, 'utf8').trim();
    this.#end ??= { kind: 'failed', reason: stderr === '' ? reason : `${reason}\n${stderr}` };
  }

  #onReport(report: Report): void {
    if (report.kind === 'open') {
      // The checker compares times from different processes, so they must share a clock.
      const isSameClock = this.#spawnedMs < report.atMs && report.atMs < nowMs();
      if (!isSameClock) this.#fail('its monotonic clock differs from that of the parent process');
      return this.#onOpen();
    }
    this.#hasRecovered = true;
    this.#onRecovered();
  }
}
