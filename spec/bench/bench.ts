/**
 * `npm run bench`: measures this library against the `redlock` package, or with `--beside FOLDER` against another
 * version of itself. README.md in this folder describes the method.
 */
import { cpus } from 'node:os';
import { benchBeside } from './beside';
import { benchCounts } from './counts';
import { benchTraffic } from './firstLock';
import { readOptions } from './options';
import { benchSummary } from './summary';

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  const { only, parts, rounds, windowMs, beside } = options;
  console.log(`Node.js ${process.versions.node}, ${cpus().length} cores of ${cpus()[0]?.model}`);
  if (beside !== null) return benchBeside(beside, rounds, windowMs, only);
  await benchSummary(options);
  if (parts.includes('traffic')) await benchTraffic();
  if (parts.includes('counts')) await benchCounts();
}

main().catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
