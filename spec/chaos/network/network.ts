/**
 * `npm run chaos:network`: compares this library with `redlock` and `redis-semaphore` on a kernel network that drops
 * packets. See `--help`.
 *
 * scenarios.ts describes the faults, isolated.ts injects them in private namespaces, client.ts is the workload, and
 * measure.ts evaluates what the clients have logged. The scenarios in partitions/ test the manual's remedies instead.
 */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { serverBinary } from '../../support/masterSource';
import { onProcessExit } from '../../support/onProcessExit';
import { removeFolder } from '../../support/removeFolder';
import { bundle } from '../../support/typescript';
import { readHistory } from './history';
import type { Run } from './isolated';
import { runIsolated } from './isolation';
import { measure, violationsOf } from './measure';
import { HELP, parseCommand, type NetworkOptions } from './options';
import { checkRemedy } from './partitions/checkRemedy';
import { isPartitionName } from './partitions/partitions';
import { describe } from './report';
import { findUnmetRequirement, thisMachine } from './requirements';
import { SCENARIOS, type ScenarioName } from './scenarios';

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
  const { scenario } = command.options;
  const unmet = findUnmetRequirement(thisMachine(), isPartitionName(scenario) ? null : SCENARIOS[scenario]);
  if (unmet !== null) {
    console.error(unmet);
    return 2;
  }
  return runWithLogs(command.options);
}

async function runWithLogs({ scenario, logs }: NetworkOptions): Promise<number> {
  const parent = resolve(logs ?? tmpdir());
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, `network-${scenario}-`));
  const keepLogs = onProcessExit(() => removeFolder(folder));
  const server = await serverBinary();
  const isClean = isPartitionName(scenario)
    ? await checkRemedy(scenario, folder, server)
    : await compare(scenario, folder, server);
  if (!isClean || logs !== null) {
    keepLogs();
    console.log(`The logs of the clients and the masters are in ${folder}`);
  }
  return isClean ? 0 : 1;
}

/** Runs the scenario, prints the results, and returns whether this library had no violation. */
async function compare(scenario: ScenarioName, folder: string, server: string): Promise<boolean> {
  const run: Run = { scenario, folder, server, clientProgram: bundle(join(__dirname, 'client.ts')) };
  if (!(await runIsolated([bundle(join(__dirname, 'isolated.ts'))], run))) return false;
  const results = measure(readHistory(folder));
  console.log(`\n${describe(results)}`);
  return violationsOf(results).length === 0;
}

void main().then((code) => (process.exitCode = code));
