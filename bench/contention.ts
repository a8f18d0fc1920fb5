/** The `contention` part: many callers compete for one key on three masters, with this library and with `redlock`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../chaos/clock';
import type { Master } from '../spec/support/Master';
import { startMasters } from '../spec/support/masters';
import { benchHandOver } from './handOver';
import { type Contended, type Side, SIDES } from './messages';
import { benchRefused } from './refused';
import { endpointsOf } from './Endpoint';
import { msPerSection, runSections, sum } from './sections';
import { commandsSent, sentShares, type SentShares } from './sentCommands';
import { WorkerProcess } from './WorkerProcess';

const CLIENTS = [2, 8, 32, 64];
const PROCESSES = [2, 8, 32];
const WAITERS = [50, 1000];
const SAMPLE_MS = 500;

/** How many processes, clients and waiters compete for the key. */
interface Case {
  readonly processes: number;
  /** Per process, each with its own connections. */
  readonly clients: number;
  /** Per client. */
  readonly waiters: number;
  readonly windowMs: number;
}

interface Result extends Contended {
  readonly msPerSection: number;
  readonly commands: number;
}

export async function benchContention(windowMs: number): Promise<void> {
  const masters = await startMasters(3);
  const workers: WorkerProcess[] = [];
  try {
    grow(workers, 2);
    const contention = new Contention(masters, workers, windowMs);
    await contention.sampleCommands();
    await contention.sections();
    await contention.sharedInstance();
    await benchHandOver(masters, [workers[0] as WorkerProcess, workers[1] as WorkerProcess]);
    await benchRefused(masters);
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
    await Promise.all(masters.map((master) => master.stop()));
  }
}

class Contention {
  readonly #shares = new Map<Side, SentShares>();

  constructor(
    private readonly masters: readonly Master[],
    private readonly workers: WorkerProcess[],
    private readonly windowMs: number,
  ) {}

  /** Samples which commands are sent by clients and which are called by scripts. */
  async sampleCommands(): Promise<void> {
    const sample = { processes: 2, clients: 2, waiters: 2, windowMs: SAMPLE_MS };
    for (const side of SIDES) {
      this.#shares.set(side, await sentShares(this.masters[0] as Master, () => this.#contend(side, sample)));
    }
  }

  async sections(): Promise<void> {
    const idleTimerMs = await timerMs();
    console.log(`\n3 masters, all callers compete for one key, ${this.windowMs / 1000} s per case.`);
    console.log(`The work in a critical section is a 1 ms timer, which takes ${idleTimerMs.toFixed(2)} ms on its own.`);
    console.log('Commands (to all masters) and refused attempts are per section. The last column is the share of the');
    console.log('least served client, where 1 is a fair share.');
    console.log(`\n  ${''.padEnd(16)}ms per section   work in ms  commands   refused  least served`);
    for (const clients of CLIENTS) await this.#compare(`${clients} clients in one process`, 1, clients);
    for (const processes of PROCESSES) await this.#compare(`${processes} processes`, processes, 1);
  }

  /** Many callers that share one RedisLock. */
  async sharedInstance(): Promise<void> {
    console.log('\n  waiters in one process on one instance, ms per section');
    console.log(`    ${''.padEnd(16)}${WAITERS.map((waiters) => String(waiters).padStart(10)).join('')}     ratio`);
    for (const side of SIDES) {
      const timesMs: number[] = [];
      for (const waiters of WAITERS) {
        const result = await this.#contend(side, { processes: 1, clients: 1, waiters, windowMs: this.windowMs });
        timesMs.push(result.msPerSection);
      }
      const ratio = (timesMs[1] ?? NaN) / (timesMs[0] ?? NaN);
      console.log(`    ${side.padEnd(16)}${timesMs.map((ms) => figure(ms, 2, 10)).join('')}${figure(ratio, 2, 10)} x`);
    }
  }

  async #compare(title: string, processes: number, clients: number): Promise<void> {
    grow(this.workers, processes);
    console.log(`  ${title}`);
    const results = new Map<Side, Result>();
    for (const side of SIDES) {
      results.set(side, await this.#contend(side, { processes, clients, waiters: 1, windowMs: this.windowMs }));
    }
    const base = results.get('redlock alone')?.msPerSection ?? NaN;
    for (const [side, { msPerSection, workMs, sections, commands, refused }] of results) {
      const total = sum(sections);
      const ratio = figure(msPerSection / base, 2, 6);
      const cells = [figure(workMs / total, 2, 11), figure(commands / total, 1, 10), figure(refused / total, 2, 10)];
      const share = figure(Math.min(...sections) / (total / sections.length), 2, 14);
      console.log(`    ${side.padEnd(14)}${figure(msPerSection, 2, 8)}${ratio} x${cells.join('')}${share}`);
    }
  }

  async #contend(side: Side, { processes, clients, waiters, windowMs }: Case): Promise<Result> {
    const shares = this.#shares.get(side) ?? new Map<string, number>();
    const [contended, commands] = await runSections(
      {
        workers: this.workers.slice(0, processes),
        side,
        clients,
        masters: endpointsOf(this.masters),
        waiters,
        windowMs,
      },
      () => commandsSent(this.masters, shares),
    );
    // There is one count per client, whichever process it is in.
    return {
      sections: contended.flatMap(({ sections }) => sections),
      msPerSection: msPerSection(contended, windowMs),
      workMs: sum(contended.map(({ workMs }) => workMs)),
      refused: sum(contended.map(({ refused }) => refused)),
      commands,
    };
  }
}

export function grow(workers: WorkerProcess[], size: number): void {
  while (workers.length < size) workers.push(new WorkerProcess());
}

/** The actual duration of a 1 ms timer on an idle machine. */
async function timerMs(): Promise<number> {
  const startedMs = nowMs();
  for (let remaining = 200; remaining > 0; remaining -= 1) await sleep(1);
  return (nowMs() - startedMs) / 200;
}

/** Formats a table cell. A case in which no section completed has no averages. */
function figure(value: number, digits: number, width: number): string {
  return (Number.isFinite(value) ? value.toFixed(digits) : 'none').padStart(width);
}
