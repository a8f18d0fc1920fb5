import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle, TYPESCRIPT } from '../../../support/typescript';
import { runIsolated } from '../isolation';
import { PARTITIONS, type PartitionName } from './partitions';
import type { TrialRun } from './trial';
import { describeOutcome, findFailure, type Outcome } from './verdict';

/** Runs a partition with and without its remedy, each on new servers, and returns whether both ended as they must. */
export async function checkRemedy(partition: PartitionName, logs: string, server: string): Promise<boolean> {
  const serviceProgram = bundle(join(__dirname, 'service.ts'));
  let isClean = true;
  for (const variant of ['remedy', 'control'] as const) {
    console.log(PARTITIONS[partition][variant].title);
    const folder = join(logs, variant);
    mkdirSync(folder);
    const outcomeFile = join(folder, 'outcome.json');
    const run: TrialRun = { partition, variant, outcomeFile, folder, server, serviceProgram };
    // The trial is not bundled, because it finds examples/redis from the location of a source file.
    if (!(await runIsolated([...TYPESCRIPT, join(__dirname, 'trial.ts')], run))) return false;
    const outcome = JSON.parse(readFileSync(outcomeFile, 'utf8')) as Outcome;
    const failure = findFailure(variant, outcome);
    console.log(`  ${describeOutcome(outcome)}\n  ${failure ?? 'That is as required.'}`);
    isClean &&= failure === null;
  }
  return isClean;
}
