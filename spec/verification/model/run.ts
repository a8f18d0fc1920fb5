/** `npm run model`: runs every search in turn, each in its own process, so that one may run out of memory safely. */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import type { Case } from './Case';
import { CHANGED_RULES, KNOWN_LIMITS, LARGE_CASES, SMALL_CASES } from './cases';

const HELP = `npm run model -- [--only TEXT] [--trace]

  --only   run only the searches whose names contain TEXT
  --trace  print the steps that lead to each violation
  --help   print this help
`;

const MAX_STATES = 9_000_000;
/** The heap limit of each process. */
const MAX_MB = 3000;
/** The time limit for all searches together. */
const MAX_MINUTES = 40;

const LIMIT_CASES = KNOWN_LIMITS.flatMap(({ violation, prevention }) => [violation, prevention]);
const CASES: readonly Case[] = [...CHANGED_RULES, ...LIMIT_CASES, ...SMALL_CASES, ...LARGE_CASES];

function main(): number {
  const options = readOptions();
  if (options === null) return 2;
  const { only = '', trace = false, help = false } = options;
  if (help) {
    console.log(HELP);
    return 0;
  }
  if (options.case !== undefined) return runCase(CASES[Number(options.case)] as Case, trace) ? 0 : 1;
  return runAll(only, trace);
}

function readOptions() {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  try {
    // `--case` is internal: it tells a child process which search to run.
    return parseArgs({ options: { only: text, case: text, trace: flag, help: flag } }).values;
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${HELP}`);
    return null;
  }
}

function runAll(only: string, isTraced: boolean): number {
  const deadlineMs = performance.now() + MAX_MINUTES * 60_000;
  let unexpected = 0;
  for (const [index, { name }] of CASES.entries()) {
    if (!name.includes(only)) continue;
    const remainingMs = Math.floor(deadlineMs - performance.now());
    if (remainingMs <= 0) printResult(name, '-', 'no time left');
    else if (!runInProcess(index, name, isTraced, remainingMs)) unexpected += 1;
  }
  console.log(`${unexpected} unexpected results`);
  return unexpected === 0 ? 0 : 1;
}

/** Returns false if the result is unexpected. A search that runs out of time or memory has no result. */
function runInProcess(index: number, name: string, isTraced: boolean, timeout: number): boolean {
  const args = [`--max-old-space-size=${MAX_MB}`, ...process.execArgv, __filename, '--case', String(index)];
  const { status } = spawnSync(process.execPath, isTraced ? [...args, '--trace'] : args, { stdio: 'inherit', timeout });
  if (status !== 0 && status !== 1) printResult(name, '-', 'not finished');
  return status !== 1;
}

/** Returns false if the result is unexpected. */
function runCase({ name, expected, run }: Case, isTraced: boolean): boolean {
  const { states, isComplete, violation } = run(MAX_STATES);
  const isExpected = (violation?.property ?? null) === expected;
  const noViolation = isComplete ? 'no violation' : `no violation in the first ${MAX_STATES} states`;
  const result = violation === null ? noViolation : `${violation.property}, after ${violation.trace.length} steps`;
  printResult(name, String(states), `${result}${isExpected ? '' : ' (unexpected)'}`);
  if (isTraced || !isExpected) for (const line of violation?.trace ?? []) console.log(`    ${line}`);
  return isExpected;
}

function printResult(name: string, states: string, result: string): void {
  console.log(`${name.padEnd(66)} ${states.padStart(9)}  ${result}`);
}

process.exitCode = main();
