import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { DELIBERATE_FAULTS } from './deliberateFaults';
import { runWorker, type WorkerProgress } from './runWorker';
import { MIX_NAMES, type Mix } from './schedule/randomSchedules';

/** The command `npm run soak`: it runs the simulation with many seeds, in several processes. */

const HELP = `npm run soak -- [--seeds N] [--from SEED] [--jobs N] [--mix NAME] [--mixes | --fault NUMBER | --faults]

Simulates the library under random faults, and prints each violation with a short schedule that reproduces it.

  --seeds   the number of seeds (default: 10000)
  --from    the first seed (default: 1)
  --jobs    the number of processes (default: one per core)
  --mix     the family of random schedules to run (default: ${MIX_NAMES[0]}):
${MIX_NAMES.map((name) => `              ${name}`).join('\n')}
  --mixes   runs every mix in one process, and counts the violations in each
  --faults  runs each deliberate fault with its own schedule, and counts the seeds that expose it
  --fault   injects one deliberate fault, and searches for the first schedule of the mix that exposes it:
${DELIBERATE_FAULTS.map(({ name }, number) => `              ${String(number).padStart(2)}  ${name}`).join('\n')}
  --help    prints this text
`;

const PROGRESS_INTERVAL_MS = 5000;

/** How many seeds are listed for each kind of violation. */
const MAX_LISTED_SEEDS = 5;

async function main(): Promise<number> {
  const options = readOptions();
  if (options === null) return 2;
  const { from, seeds, jobs, mix, mixes, fault, faults, help } = options;
  if (help) {
    console.log(HELP);
    return 0;
  }
  if (mixes) return countViolations(from, seeds);
  if (faults) return countFaults(from, seeds);
  return fault === undefined ? search(from, seeds, jobs, mix) : findFault(fault, from, seeds, mix);
}

/** Parses the command line. If it is invalid, prints the reason and the help, and returns null. */
function readOptions() {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const numbers = { seeds: text, from: text, jobs: text } as const;
  const options = { ...numbers, mix: text, mixes: flag, fault: text, faults: flag, help: flag } as const;
  try {
    const { values } = parseArgs({ options });
    if (values.fault !== undefined && !Object.hasOwn(DELIBERATE_FAULTS, values.fault)) {
      throw new Error(`there is no deliberate fault ${values.fault}`);
    }
    const mix = MIX_NAMES.find((name) => name === (values.mix ?? MIX_NAMES[0]));
    if (mix === undefined) throw new Error(`there is no mix "${values.mix}"`);
    return {
      ...values,
      mix,
      seeds: positiveNumber('--seeds', values.seeds, 10_000),
      from: positiveNumber('--from', values.from, 1),
      jobs: positiveNumber('--jobs', values.jobs, availableParallelism()),
    };
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${HELP}`);
    return null;
  }
}

function positiveNumber(name: string, text: string | undefined, otherwise: number): number {
  const number = text === undefined ? otherwise : Number(text);
  if (Number.isSafeInteger(number) && number > 0) return number;
  throw new Error(`${name} must be a positive integer, not "${text}"`);
}

async function search(from: number, seeds: number, jobs: number, mix: Mix): Promise<number> {
  const progress = new Progress(seeds);
  const seedsPerJob = Math.ceil(seeds / jobs);
  const workers = Array.from({ length: jobs }, (_, job) => {
    const count = Math.max(0, Math.min(seedsPerJob, seeds - job * seedsPerJob));
    return runWorker(['search', String(from + job * seedsPerJob), String(count), mix], (message) => {
      if (message.kind === 'progress') progress.update(job, message);
      if (message.kind !== 'violation') return;
      progress.violations += 1;
      console.log(`\n${message.violation}\n`);
    });
  });
  const timer = setInterval(() => progress.print(), PROGRESS_INTERVAL_MS);
  const exitCodes = await Promise.all(workers);
  clearInterval(timer);
  progress.print();
  progress.printTopics();
  return progress.violations > 0 || exitCodes.some((code) => code !== 0) ? 1 : 0;
}

/** The combined progress of all workers. */
class Progress {
  violations = 0;
  readonly #startedMs = performance.now();
  readonly #jobs = new Map<number, WorkerProgress>();

  constructor(private readonly seeds: number) {}

  update(job: number, progress: WorkerProgress): void {
    this.#jobs.set(job, progress);
  }

  print(): void {
    const jobs = [...this.#jobs.values()];
    const seeds = jobs.reduce((sum, job) => sum + job.seeds, 0);
    const cpuS = jobs.reduce((sum, job) => sum + job.cpuMs, 0) / 1000;
    const seconds = Math.round((performance.now() - this.#startedMs) / 1000);
    const rate = cpuS === 0 ? 0 : Math.round(seeds / cpuS);
    console.log(
      `${seeds} of ${this.seeds} seeds in ${seconds} s, ${rate} per second of CPU time, ${this.violations} violations`,
    );
  }

  printTopics(): void {
    const totals = new Map<string, number>();
    for (const { topics } of this.#jobs.values()) {
      for (const [topic, count] of Object.entries(topics)) totals.set(topic, (totals.get(topic) ?? 0) + count);
    }
    for (const [topic, count] of totals) console.log(`${count} schedules ${topic}`);
  }
}

async function countViolations(from: number, seeds: number): Promise<number> {
  let violations = 0;
  const exitCode = await runWorker(['count', String(from), String(seeds)], (message) => {
    if (message.kind !== 'mix') return;
    const kinds = Object.entries(message.seeds).map(([kind, found]) => {
      violations += found.length;
      return `${kind} ${found.length} (${found.slice(0, MAX_LISTED_SEEDS).join(', ')}${found.length > MAX_LISTED_SEEDS ? ', ...' : ''})`;
    });
    const rate = Math.round((1000 * seeds) / message.cpuMs);
    console.log(`${message.mix}, ${rate} per second of CPU time: ${kinds.join(', ') || 'no violations'}`);
  });
  return exitCode === 0 && violations === 0 ? 0 : 1;
}

async function findFault(fault: string, from: number, seeds: number, mix: Mix): Promise<number> {
  let isFound = false;
  const exitCode = await runWorker(['find-fault', fault, String(from), String(seeds), mix], (message) => {
    if (message.kind !== 'fault') return;
    isFound = message.violation !== null;
    const result = isFound ? `found by seed ${message.seed}, ${message.violation}` : 'not found';
    console.log(`${message.name}: ${result}`);
  });
  return exitCode === 0 && isFound ? 0 : 1;
}

async function countFaults(from: number, seeds: number): Promise<number> {
  let areAllFound = true;
  const exitCode = await runWorker(['count-faults', String(from), String(seeds)], (message) => {
    if (message.kind !== 'fault count') return;
    areAllFound &&= message.found > 0;
    console.log(`${message.name}: found by ${message.found} of ${message.seeds} seeds`);
  });
  return exitCode === 0 && areAllFound ? 0 : 1;
}

void main().then((exitCode) => (process.exitCode = exitCode));
