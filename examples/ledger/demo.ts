/**
 * `npm run demo`: several processes append to one shared file under a lock, while Redis masters hang, die and restart.
 * The demo then checks that no line was lost, and prints a timeline and a report.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nowMs } from '../../spec/chaos/clock';
import { onProcessExit } from '../../spec/support/onProcessExit';
import type { Master } from '../../spec/support/Master';
import { startMasters } from '../../spec/support/masters';
import { removeFolder } from '../../spec/support/removeFolder';
import { checkLedger, type Assignment } from './ledger';
import { writeLockFile } from './lockFile';
import { HELP, parseCommand, type DemoOptions } from './options';
import { Outage } from './Outage';
import { isGood, report, seconds, type Outcome } from './report';
import { timelineText, type Timeline } from './timeline';
import { timelineOfRun } from './timelineOfRun';
import { timelineSvg } from './timelineSvg';
import { WorkerProcess, type Appended, type WorkerEnd } from './WorkerProcess';

const MASTERS = 5;
/** The width of the timeline, in columns. */
const WIDTH = { min: 80, max: 100 };

/** The result of a run. */
interface Result {
  readonly outcome: Outcome;
  readonly timeline: Timeline;
}

const startedMs = performance.now();

function log(text: string): void {
  console.log(`${seconds(performance.now() - startedMs).padStart(7)}  ${text}`);
}

async function main(): Promise<number> {
  const command = parseCommand(process.argv.slice(2));
  switch (command.kind) {
    case 'help':
      console.log(HELP);
      return 0;
    case 'invalid':
      console.error(`${command.reason}; --help shows the options`);
      return 2;
    case 'run': {
      const { outcome, timeline } = await inFolder((folder) => run(folder, command.options));
      console.log(`\n${draw(timeline)}\n${report(outcome)}`);
      if (command.options.svg !== null) {
        writeFileSync(command.options.svg, timelineSvg(timeline));
        console.log(`The timeline is in ${command.options.svg}`);
      }
      return isGood(outcome) ? 0 : 1;
    }
  }
}

async function inFolder<T>(callback: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'ledger-demo-'));
  const remove = (): void => removeFolder(folder);
  const unhook = onProcessExit(remove);
  try {
    return await callback(folder);
  } finally {
    remove();
    unhook();
  }
}

async function run(folder: string, options: DemoOptions): Promise<Result> {
  console.log(introduction(options));
  const masters = options.withLock ? await startMasters(MASTERS) : [];
  try {
    if (options.withLock) log(`${MASTERS} Redis masters up: ${masters.map(addressOf).join(' ')}`);
    return await write(folder, options, masters);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

/** Runs the workers on an empty ledger, and checks the result. */
async function write(folder: string, options: DemoOptions, masters: readonly Master[]): Promise<Result> {
  const ledger = join(folder, 'ledger.txt');
  writeFileSync(ledger, '');
  const config = options.withLock ? join(folder, 'lock.json') : null;
  if (config !== null) writeLockFile(config, masters);
  const names = Array.from({ length: options.workers }, (_, index) => `worker-${index + 1}`);
  const assignment: Assignment = { workers: names, lines: options.lines };
  const total = names.length * options.lines;
  const outage = new Outage(masters, total, log);
  const appended: (Appended & { readonly name: string })[] = [];
  const workers = names.map((name) => {
    return new WorkerProcess({ name, ledger, lines: options.lines, config }, (line) => {
      appended.push({ ...line, name });
      showProgress(appended.length, total);
      outage.advance();
    });
  });
  await Promise.all(workers.map(({ ready }) => ready));
  log(`${workers.length} worker processes ready: ${workers.map(({ pid }) => pid).join(' ')}`);
  const startMs = nowMs();
  for (const worker of workers) worker.start();
  const ends = await Promise.all(workers.map(({ ended }) => ended));
  const durationMs = nowMs() - startMs;
  const failures = ends.flatMap((end, index) => failureOf(end, names[index]));
  await outage.settled().catch((error: unknown) => failures.push(`masters: ${(error as Error).message}`));
  const timeline = timelineOfRun({
    withLock: options.withLock,
    startMs,
    endMs: nowMs(),
    workers: names.map((name) => ({ name, appended: appended.filter((line) => line.name === name) })),
    masters: outage.changes,
  });
  const outcome: Outcome = {
    withLock: options.withLock,
    assignment,
    verdict: checkLedger(readFileSync(ledger, 'utf8'), assignment),
    waitsMs: appended.flatMap(({ waitMs }) => waitMs ?? []),
    unconfirmedReleases: appended.filter(({ isReleased }) => !isReleased).length,
    masters: masters.map((master, index) => ({
      address: addressOf(master),
      changes: outage.changes[index] ?? [],
      seen: ends.flatMap((end) => (end.kind === 'done' ? (end.masters[index] ?? []) : [])),
    })),
    failures,
    durationMs,
  };
  return { outcome, timeline };
}

function draw(timeline: Timeline): string {
  const { isTTY, columns } = process.stdout;
  const width = Math.min(WIDTH.max, Math.max(WIDTH.min, isTTY ? columns : WIDTH.max));
  // hasColors() is false if NO_COLOR is set.
  return timelineText(timeline, width, isTTY && process.stdout.hasColors());
}

function introduction({ withLock, workers, lines }: DemoOptions): string {
  const quorum = Math.floor(MASTERS / 2) + 1;
  return `Each of ${workers} worker processes appends ${lines} numbered lines to one shared file. To append a line, a worker
reads the whole file and writes it again. If two workers do this at the same time, one line is lost.
${
  withLock
    ? `So each worker first acquires a lock on ${MASTERS} Redis masters. It holds the lock when ${quorum} of them have granted it.`
    : 'This run uses no lock.'
}
`;
}

function showProgress(done: number, total: number): void {
  const tenth = Math.ceil(total / 10);
  if (done % tenth !== 0 && done !== total) return;
  const filled = Math.round((20 * done) / total);
  log(`[${'#'.repeat(filled).padEnd(20, '.')}] ${done} of ${total} lines`);
}

function addressOf({ host, port }: Master): string {
  return `${host}:${port}`;
}

function failureOf(end: WorkerEnd, name = ''): string[] {
  return end.kind === 'failed' ? [`${name}: ${end.reason}`] : [];
}

main().then(
  (code) => (process.exitCode = code),
  (error: unknown) => {
    console.error(`The demo could not run: ${(error as Error).message}`);
    // The workers would keep this process alive.
    process.exit(1);
  },
);
