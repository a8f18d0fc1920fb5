/** Timing loops and statistics for the benchmark. A "pair" is one acquire followed by its release. */
import type { Master } from '../support/Master';

/** One implementation of a lock under measurement. */
export interface Contender {
  readonly name: string;
  /** Acquires and releases the lock for a key. Throws if it does not get the lock. */
  pair(key: string): Promise<void>;
  close(): Promise<void>;
}

/** One scenario of `--beside`, which is measured for both versions. Lower values are better. */
export interface Row {
  readonly title: string;
  readonly masters: number;
  readonly rounds: number;
  /** How many initial measurements are discarded. Defaults to WARM_UP. */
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

/** The number of calls in flight when a rate is measured. */
export const LANES = 64;

/** The number of requests in flight that leaves the HTTP service idle for part of the time. */
export const FEW_LANES = 8;

/** How many initial measurements of each contender are discarded. */
const WARM_UP = 20;

let keys = 0;

/** Microseconds per pair, with one pair at a time. */
export async function sequential(contender: Contender, pairs: number): Promise<number> {
  const startedMs = performance.now();
  for (let remaining = pairs; remaining > 0; remaining -= 1) await contender.pair(`bench:${(keys += 1)}`);
  return ((performance.now() - startedMs) / pairs) * 1000;
}

/** Pairs per second, with `lanes` pairs in flight. */
export async function inFlight(contender: Contender, pairs: number, lanes: number): Promise<number> {
  const startedMs = performance.now();
  let remaining = pairs;
  const lane = async (): Promise<void> => {
    while ((remaining -= 1) >= 0) await contender.pair(`bench:${(keys += 1)}`);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return pairs / ((performance.now() - startedMs) / 1000);
}

/**
 * Measures every contender in every round, in a varying order, so that other load on the machine affects them all
 * alike. Ratios are taken within a round, which makes them more stable than the times.
 *
 * @param baseline the name of the contender to which the ratios refer
 * @param warmUp how many initial measurements of each contender are discarded
 */
export async function interleaved<T extends Pick<Contender, 'name'>>(
  contenders: readonly T[],
  rounds: number,
  baseline: string,
  measure: (contender: T) => Promise<number>,
  warmUp = WARM_UP,
): Promise<readonly Figures[]> {
  // The first few thousand pairs run before the JIT has optimized the code.
  for (let warm = 0; warm < warmUp; warm += 1) {
    for (const contender of contenders) await measure(contender);
  }
  const results = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round += 1) {
    const first = round % contenders.length;
    const order = [...contenders.slice(first), ...contenders.slice(0, first)];
    // Reverse every other cycle, so that no contender always follows the same one.
    if (Math.floor(round / contenders.length) % 2 === 1) order.reverse();
    for (const contender of order) results.get(contender.name)?.push(await measure(contender));
  }
  return figuresOf(results, baseline);
}

/** @param results for each contender, its result in each round */
export function figuresOf(results: ReadonlyMap<string, readonly number[]>, baseline: string): readonly Figures[] {
  const base = results.get(baseline) ?? [];
  return [...results].map(([name, values]) => ({
    name,
    value: median(values),
    ratio: medianRatio(values, base),
    rounds: values,
  }));
}

/** The median ratio to a different baseline. */
export function ratioOf({ rounds }: Figures, figures: readonly Figures[], baseline: string): number {
  return medianRatio(rounds, figures.find(({ name }) => name === baseline)?.rounds ?? []);
}

function medianRatio(values: readonly number[], base: readonly number[]): number {
  return median(values.map((value, round) => value / (base[round] ?? NaN)));
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const [low, high] = [sorted[sorted.length % 2 === 0 ? middle - 1 : middle], sorted[middle]];
  return ((low ?? NaN) + (high ?? NaN)) / 2;
}

/**
 * A confidence interval of at least 95% for the median, by the sign test. It assumes nothing about the distribution:
 * each value is as likely to be below the median as above it. Five values or fewer give no bounds.
 */
export function intervalOfMedian(values: readonly number[]): readonly [number, number] {
  const sorted = [...values].sort((a, b) => a - b);
  const count = sorted.length;
  // The probability that exactly `below` values are below the median. It is kept as a logarithm, because 2 ** -count
  // can underflow.
  let [below, logChance, chance] = [0, -count * Math.LN2, 0];
  while ((chance += Math.exp(logChance)) <= 0.025) {
    logChance += Math.log((count - below) / (below + 1));
    below += 1;
  }
  return [sorted[below - 1] ?? 0, sorted[count - below] ?? Infinity];
}
