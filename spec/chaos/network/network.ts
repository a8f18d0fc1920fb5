/**
 * `npm run chaos:network`: compares this library with `redlock` and `redis-semaphore` on a kernel network that drops
 * packets. See `--help`.
 *
 * scenarios.ts describes the faults, isolated.ts injects them in private namespaces, client.ts is the workload, and
 * measure.ts evaluates what the clients have logged.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { serverBinary } from '../../support/masterSource';
import { onProcessExit } from '../../support/onProcessExit';
import { removeFolder } from '../../support/removeFolder';
import { bundle } from '../../support/typescript';
import { readHistory } from './history';
import type { Run } from './isolated';
import { measure, violationsOf } from './measure';
import { HELP, parseCommand, type NetworkOptions } from './options';
import { describe } from './report';
import { findUnmetRequirement, thisMachine } from './requirements';
import { SCENARIOS } from './scenarios';

/** The longest scenario takes three minutes. */
const TIME_LIMIT_MS = 600_000;

/**
 * In these namespaces, a run cannot affect the machine's network or another run. The kernel removes its interfaces,
 * rules and processes when the first process ends, even if that process is killed.
 */
const UNSHARE_ARGS = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

async function main(): Promise<number> {
  const command = parseCommand(process.argv.slice(2));
  if (command.kind === 'help') {
    console.log(HELP);
    return 0;
  }
  if (command.kind === 'invalid') {
    console.error(`${command.reason}; --help shows the options`);
    return 2;
  }
  const unmet = findUnmetRequirement(thisMachine(), SCENARIOS[command.options.scenario]);
  if (unmet !== null) {
    console.error(unmet);
    return 2;
  }
  return compare(command.options);
}

async function compare({ scenario, logs }: NetworkOptions): Promise<number> {
  const parent = resolve(logs ?? tmpdir());
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, `network-${scenario}-`));
  const keepLogs = onProcessExit(() => removeFolder(folder));
  const hasFinished = await runIsolated({
    scenario,
    folder,
    clientProgram: bundle(join(__dirname, 'client.ts')),
    server: await serverBinary(),
    outerNetwork: readlinkSync('/proc/self/ns/net'),
  });
  const isClean = hasFinished && evaluate(folder);
  if (!isClean || logs !== null) {
    keepLogs();
    console.log(`The logs of the clients and the masters are in ${folder}`);
  }
  return isClean ? 0 : 1;
}

/** @returns whether the scenario ran to its end */
async function runIsolated(run: Run): Promise<boolean> {
  const program = [process.execPath, bundle(join(__dirname, 'isolated.ts')), JSON.stringify(run)];
  const child = spawn('unshare', [...UNSHARE_ARGS, ...program], {
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: TIME_LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  onProcessExit(() => child.kill('SIGKILL'));
  await once(child, 'exit');
  if (child.killed) console.error(`The scenario did not finish within ${TIME_LIMIT_MS / 1000} s.`);
  else if (child.exitCode !== 0) console.error('The scenario could not be run.');
  return child.exitCode === 0;
}

/** Prints the results, and returns whether this library had no violation. */
function evaluate(folder: string): boolean {
  const results = measure(readHistory(folder));
  console.log(`\n${describe(results)}`);
  return violationsOf(results).length === 0;
}

void main().then((code) => (process.exitCode = code));
