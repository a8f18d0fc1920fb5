/**
 * A new process that measures uncontended calls of both libraries, reports the figures, and exits. Each library has its own
 * copy of ioredis here, because `redlock` uses the one in the bundle of this file. In a shared copy, V8 would have to optimize
 * for the classes of both libraries, which it never does in an application.
 */
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { facade, openLock, redlockAlone } from './contenders';
import type { Endpoint } from './Endpoint';
import { type Comparison, comparisonOf, inFlight, interleaved, LANES, sequential } from './measure';
import { BASELINE } from './messages';
import { promisesPerCall } from './promises';

export interface UncontendedSettings {
  readonly masters: readonly Endpoint[];
  readonly rounds: number;
  /** How many pairs a round has when they are made one at a time. */
  readonly sequentialPairs: number;
}

export interface Uncontended {
  readonly microsPerPair: Comparison;
  readonly pairsPerSecond: Comparison;
  readonly promises: Comparison;
}

const TTL_MS = 10_000;

async function measure({ masters, rounds, sequentialPairs }: UncontendedSettings): Promise<Uncontended> {
  const sides = await Promise.all([facade(masters), redlockAlone(masters)]);
  const many = await interleaved(sides, rounds, BASELINE, (side) => inFlight(side, 1000, LANES));
  const oneAtATime = await interleaved(sides, rounds, BASELINE, (side) => sequential(side, sequentialPairs));
  // Promises are counted last, because a promise hook makes V8 discard optimized code.
  const promises = await countPromises(masters);
  return { microsPerPair: comparisonOf(oneAtATime), pairsPerSecond: comparisonOf(many), promises };
}

async function countPromises(masters: readonly Endpoint[]): Promise<Comparison> {
  const mutex = (await openLock(masters)).mutex('bench:promises', { ttl: TTL_MS });
  // The cast is needed because redlock's types refer to an older ioredis.
  const redlock = new Redlock(masters.map((master) => new Redis(master)) as never);
  const work = async (): Promise<void> => {};
  const library = await promisesPerCall(() => mutex.withLock(work));
  const baseline = await promisesPerCall(() => redlock.using(['bench:promises:redlock'], TTL_MS, work));
  return { library, baseline, ratio: library / baseline };
}

void measure(JSON.parse(process.argv[2] ?? '') as UncontendedSettings).then((figures) => {
  process.send?.(figures, () => process.exit());
});
