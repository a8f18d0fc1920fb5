import type { Master } from '../spec/support/Master';
import type { Comparison } from './chart';
import type { Side } from './messages';

/** One way to acquire a lock and give it back. */
export interface Contender {
  readonly name: string;
  /** Acquires and releases the lock for a key. Throws when it does not get the lock. */
  pair(key: string): Promise<void>;
  close(): Promise<void>;
}

/** The same measurement for both versions. Less is better. */
export interface Row {
  readonly title: string;
  readonly masters: number;
  readonly rounds: number;
  /** How many measurements do not count; as many as for all pairs where it is left out. */
  readonly warmUp?: number;
  open(masters: readonly Master[], version: string): Promise<Measured>;
}

export interface Measured {
  measure(): Promise<number>;
  close(): Promise<unknown>;
}

/** The results of one contender. */
export interface Figures {
  readonly name: string;
  /** The median over the rounds. */
  readonly value: number;
  /** The median of the ratios to the baseline of the same round. */
  readonly ratio: number;
  /** The result of each round. */
  readonly rounds: readonly number[];
}

/** Measurements of each contender that do not count. */
const WARM_UP = 20;

let keys = 0;

/** Microseconds per pair, in sequence. */
export async function sequential(contender: Contender, pairs: number): Promise<number> {
  const startedMs = performance.now();
  for (let left = pairs; left > 0; left -= 1) await contender.pair(`bench:${(keys += 1)}`);
  return ((performance.now() - startedMs) / pairs) * 1000;
}

/** Pairs per second, with a fixed number in parallel. */
export async function inFlight(contender: Contender, pairs: number, lanes: number): Promise<number> {
  const startedMs = performance.now();
  let left = pairs;
  const lane = async (): Promise<void> => {
    while ((left -= 1) >= 0) await contender.pair(`bench:${(keys += 1)}`);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return pairs / ((performance.now() - startedMs) / 1000);
}

/**
 * Measures all contenders in every round, in a different order each time, so that other load on the machine affects all
 * of them. Ratios are within one round, and more stable than the times.
 *
 * @param baseline the name of the contender for the comparison
 * @param warmUp how many measurements of each do not count
 */
export async function interleaved<One extends Pick<Contender, 'name'>>(
  contenders: readonly One[],
  rounds: number,
  baseline: string,
  measure: (contender: One) => Promise<number>,
  warmUp = WARM_UP,
): Promise<readonly Figures[]> {
  // Node interprets the first thousands of pairs before it compiles the code.
  for (let warm = 0; warm < warmUp; warm += 1) {
    for (const contender of contenders) await measure(contender);
  }
  const results = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round += 1) {
    const first = round % contenders.length;
    const order = [...contenders.slice(first), ...contenders.slice(0, first)];
    // Each contender comes first as often, also where there are two.
    if (Math.floor(round / contenders.length) % 2 === 1) order.reverse();
    for (const contender of order) results.get(contender.name)?.push(await measure(contender));
  }
  const base = results.get(baseline) ?? [];
  return [...results].map(([name, values]) => ({
    name,
    value: median(values),
    ratio: medianRatio(values, base),
    rounds: values,
  }));
}

/** The ratio to another baseline. */
export function ratioOf({ rounds }: Figures, all: readonly Figures[], baseline: string): number {
  return medianRatio(rounds, all.find(({ name }) => name === baseline)?.rounds ?? []);
}

/** The two sides alone, in ms. */
export function compared(title: string, all: readonly Figures[], msOf: (value: number) => number): Comparison {
  const of = (side: Side): number => msOf(all.find(({ name }) => name === side)?.value ?? NaN);
  return { title, ms: { 'this library': of('this library'), 'redlock alone': of('redlock alone') } };
}

function medianRatio(values: readonly number[], base: readonly number[]): number {
  return median(values.map((value, round) => value / (base[round] ?? NaN)));
}

/** The value below which that part of all values is. */
export function percentile(values: readonly number[], part: number): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length * part)] ?? NaN;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const [low, high] = [sorted[sorted.length % 2 === 0 ? middle - 1 : middle], sorted[middle]];
  return ((low ?? NaN) + (high ?? NaN)) / 2;
}

/**
 * Where the median of all such values lies, with 95 % confidence at least. Each value is below it as often as above, whatever
 * their distribution. Five values or fewer set no bound.
 */
export function intervalOfMedian(values: readonly number[]): readonly [number, number] {
  const sorted = [...values].sort((a, b) => a - b);
  const count = sorted.length;
  // The chance that exactly `below` values are below it, as a logarithm: 2 ** -count may be too small for a number.
  let [below, logChance, chance] = [0, -count * Math.LN2, 0];
  while ((chance += Math.exp(logChance)) <= 0.025) {
    logChance += Math.log((count - below) / (below + 1));
    below += 1;
  }
  return [sorted[below - 1] ?? 0, sorted[count - below] ?? Infinity];
}
