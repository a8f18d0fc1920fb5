/**
 * `npm run bench`: measures this library against the `redlock` package, or with `--beside FOLDER` against another
 * version of itself. README.md in this folder describes the method.
 */
import { cpus } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { benchBeside } from './beside';
import { benchCounts } from './counts';
import { benchTraffic } from './firstLock';
import { benchContention, benchMasters, benchService, benchSummary } from './summary';

const PARTS = ['summary', 'service', 'contention', 'masters', 'traffic', 'counts'];

async function main(): Promise<void> {
  const { only, runs, rounds, seconds, beside } = readOptions();
  console.log(`Node.js ${process.versions.node}, ${cpus().length} cores of ${cpus()[0]?.model}`);
  if (beside !== null) return benchBeside(beside, rounds, seconds * 1000, only ?? '');
  if (only === null || only === 'summary') await benchSummary(runs, rounds, seconds * 1000);
  if (only === 'service') await benchService(runs, rounds);
  if (only === 'contention') await benchContention(runs, rounds, seconds * 1000);
  if (only === 'masters') await benchMasters(runs, rounds);
  if (only === null || only === 'traffic') await benchTraffic();
  if (only === 'counts') await benchCounts();
}

function readOptions() {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      beside: { type: 'string' },
      rounds: { type: 'string', default: '60' },
      seconds: { type: 'string', default: '1.5' },
      runs: { type: 'string', default: '3' },
    },
  });
  const [only, beside] = [values.only ?? null, values.beside ?? null];
  const [runs, rounds, seconds] = [Number(values.runs), Number(values.rounds), Number(values.seconds)];
  if (beside === null && only !== null && !PARTS.includes(only))
    throw new Error(`--only takes one of ${PARTS.join(', ')}`);
  if (!Number.isInteger(runs) || runs < 1) throw new Error('--runs takes a positive whole number');
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds takes a positive whole number');
  if (!(seconds >= 0.1 && seconds <= 30)) throw new Error('--seconds takes a number from 0.1 to 30');
  return { only, runs, rounds, seconds, beside: beside === null ? null : resolve(beside) };
}

main().catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
