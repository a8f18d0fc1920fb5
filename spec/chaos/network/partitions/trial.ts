/** Runs one partition. checkRemedy.ts starts this program as the first process of private namespaces. */
import { writeFileSync } from 'node:fs';
import { serveIsolated } from '../isolation';
import { Deployment, type Paths } from './Deployment';
import { PARTITIONS, type PartitionName } from './partitions';
import type { Variant } from './verdict';

export interface TrialRun extends Paths {
  readonly partition: PartitionName;
  readonly variant: Variant;
  readonly outcomeFile: string;
}

serveIsolated(async ({ partition, variant, outcomeFile, ...paths }: TrialRun) => {
  const outcome = await PARTITIONS[partition][variant].run(new Deployment(paths));
  writeFileSync(outcomeFile, JSON.stringify(outcome));
});
