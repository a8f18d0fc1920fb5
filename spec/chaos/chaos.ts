/**
 * `npm run chaos`: real processes compete for locks while masters, networks and workers fail. See `--help`.
 *
 * schedule.ts plans the faults, Testbed.ts injects them, and checker.ts looks for violations in the workers' logs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onProcessExit } from '../support/onProcessExit';
import { removeFolder } from '../support/removeFolder';
import { runCrowd } from './crowd/run';
import { isClean } from './checker';
import { HELP, parseCommand, type ChaosOptions, type CrowdOptions, type OverloadOptions } from './options';
import { openRedlock, openThisLibrary, type OpenInstance } from './overload/instances';
import { describeOverload } from './overload/report';
import { runOverload } from './overload/run';
import { hasPassed, MAX_EXTENSION_MS, type OverloadVerdict } from './overload/verdict';
import { describe } from './report';
import { run } from './run';

/** The time allowed for starting, stopping and checking one set of masters. */
const OVERHEAD_MS = 120_000;
/** The average time allowed for one `--crowd` round. */
const ROUND_MS = 10_000;

const startedMs = performance.now();

function log(text: string): void {
  console.log(`${((performance.now() - startedMs) / 1000).toFixed(1).padStart(7)} s  ${text}`);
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
    case 'run':
      return withTimeLimit(command.options.seconds * 1000, command.options, () => runAll(command.options));
    case 'crowd':
      return withTimeLimit(crowdMs(command.options), command.options, () => runCrowds(command.options));
    case 'overload':
      return compareUnderOverload(command.options);
  }
}

/** Exits if `callback` exceeds its time limit. Exiting also stops every child process. */
async function withTimeLimit<T>(
  durationMs: number,
  { sizes }: Pick<ChaosOptions, 'sizes'>,
  callback: () => Promise<T>,
): Promise<T> {
  const limitMs = durationMs + sizes.length * OVERHEAD_MS;
  const timer = setTimeout(() => {
    console.error(`Aborting: the run did not finish within ${limitMs / 1000} s.`);
    process.exit(1);
  }, limitMs);
  try {
    return await callback();
  } finally {
    clearTimeout(timer);
  }
}

async function runAll({ seconds, seed, sizes, isGuarded }: ChaosOptions): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'chaos-'));
  const unhook = onProcessExit(() => removeFolder(folder));
  console.log(`Seed ${seed}: --seed ${seed} repeats the schedule. The restart guard is ${isGuarded ? 'on' : 'off'}.`);
  let areAllClean = true;
  for (const masters of sizes) {
    const durationMs = Math.round((seconds * 1000) / sizes.length);
    const outcome = await run({ seed, masters, durationMs, isGuarded }, join(folder, `${masters}-masters`), log);
    const skippedLosses =
      outcome.skippedLosses === 0
        ? ''
        : ` (${outcome.skippedLosses} data losses were skipped because the machine was too slow)`;
    console.log(`\n${masters} masters, ${outcome.steps} steps${skippedLosses}\n${describe(outcome.verdict)}\n`);
    areAllClean &&= isClean(outcome.verdict);
  }
  unhook();
  if (areAllClean) rmSync(folder, { recursive: true, force: true });
  else console.log(`The logs of the workers and of the injected faults are in ${folder}`);
  return areAllClean ? 0 : 1;
}

/** The time allowed for all rounds. Each set of masters runs them twice: without outages, and with them. */
const crowdMs = ({ rounds, sizes }: CrowdOptions): number => 2 * sizes.length * rounds * ROUND_MS;

async function runCrowds({ rounds, seed, sizes }: CrowdOptions): Promise<number> {
  let areAllClean = true;
  for (const masters of sizes) {
    for (const hasOutages of [false, true]) {
      const { violations, roundTimesMs } = await runCrowd({ seed, masters, rounds, hasOutages });
      const sorted = [...roundTimesMs].sort((a, b) => a - b).map(Math.round);
      const times = `median ${sorted[sorted.length >> 1]} ms, longest ${sorted.at(-1)} ms`;
      log(`${masters} masters${hasOutages ? ' with outages' : ''}: ${roundTimesMs.length} rounds, ${times}`);
      for (const violation of violations) console.log(`  violation: ${violation}`);
      areAllClean &&= violations.length === 0;
    }
  }
  console.log(areAllClean ? 'No violation was found.' : 'Violations were found.');
  return areAllClean ? 0 : 1;
}

async function compareUnderOverload(options: OverloadOptions): Promise<number> {
  const { seed, masters, loadPercent, hangMs, seconds } = options;
  console.log(`Seed ${seed}. The masters (${masters}) are ${loadPercent}% busy, and hang for ${hangMs / 1000} s.`);
  const measure = (name: string, open: OpenInstance): Promise<OverloadVerdict> => {
    log(`running ${name}`);
    return withTimeLimit(hangMs + seconds * 1000 + MAX_EXTENSION_MS, { sizes: [masters] }, () =>
      runOverload(open, options),
    );
  };
  const ours = await measure('this library', openThisLibrary);
  const redlock = await measure('redlock', openRedlock);
  console.log(`\n${describeOverload(ours, redlock)}`);
  return hasPassed(ours) ? 0 : 1;
}

// Exit explicitly, so that a handle left open by a fault cannot delay the result.
main().then(
  (code) => process.exit(code),
  (error: unknown) => {
    console.error(error);
    process.exit(1);
  },
);
