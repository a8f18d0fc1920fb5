/**
 * Names the gauges of the locks that report to one counters component.
 *
 * A gauge keeps only its last value, so two locks that wrote `redlock.held` would overwrite each other. The plain names
 * therefore describe all open locks together, which keeps alerts on them valid. Once a second lock has joined, each lock
 * also gets gauges under its own label, such as `redlock.orders.held`.
 */
import type { Gauges } from './LockEvent';

export type Measurement = readonly [name: string, value: number];

/** The label of a lock whose descriptor has no name. */
const DEFAULT_LABEL = 'lock';

/** The latest sample of each open lock that reports to one counters component. */
export class GaugeGroup {
  static readonly #byCounters = new WeakMap<object, GaugeGroup>();

  readonly #samples = new Map<object, { readonly label: string; readonly gauges: Gauges }>();
  /** It stays true after a lock has left, so that the labelled gauges of the remaining lock do not go stale. */
  #isShared = false;

  static of(counters: object): GaugeGroup {
    const group = GaugeGroup.#byCounters.get(counters) ?? new GaugeGroup();
    GaugeGroup.#byCounters.set(counters, group);
    return group;
  }

  /**
   * Stores a lock's sample, and returns the gauges to write.
   *
   * @param lock any object that identifies the lock
   * @param isFinal whether the lock has closed. It then no longer counts, or its zero votes would trigger an alert
   */
  record(lock: object, name: string | null, gauges: Gauges, isFinal: boolean): readonly Measurement[] {
    const label = this.#samples.get(lock)?.label ?? this.#unusedLabel(name ?? DEFAULT_LABEL);
    this.#samples.set(lock, { label, gauges });
    this.#isShared ||= this.#samples.size > 1;
    const labelled = (this.#isShared ? [...this.#samples.values()] : []).flatMap((sample) =>
      measure(sample.gauges).map(([gauge, value]): Measurement => [`${sample.label}.${gauge}`, value]),
    );
    if (isFinal) this.#samples.delete(lock);
    const combined = combine([...this.#samples.values()].flatMap((sample) => measure(sample.gauges)));
    // A final sample resets the plain gauges that no open lock writes, such as those of the closed lock's masters.
    return [...new Map([...measure(gauges), ...combined]), ...labelled];
  }

  /** The label of a closed lock is reused, so that short-lived locks do not create ever more gauges. */
  #unusedLabel(name: string): string {
    const used = new Set([...this.#samples.values()].map(({ label }) => label));
    let label = name;
    for (let count = 2; used.has(label); count += 1) label = `${name}_${count}`;
    return label;
  }
}

/** The gauges of one sample. Those of a master are named `GAUGE.MASTER`. */
export function measure({ held, waiters, masters }: Gauges): readonly Measurement[] {
  return [
    ['held', held],
    ['waiters', waiters],
    ['votes', masters.filter(({ isReady }) => isReady).length],
    ...masters.flatMap(({ name, isReady, roundTripMs }): readonly Measurement[] => [
      [`ready.${name}`, isReady ? 1 : 0],
      ...(roundTripMs === null ? [] : [[`round_trip.${name}`, roundTripMs] as const]),
    ]),
  ];
}

/** Adds up the counts, and takes the worst value of each gauge that describes health. */
export function combine(measurements: readonly Measurement[]): ReadonlyMap<string, number> {
  const combined = new Map<string, number>();
  for (const [name, value] of measurements) {
    const previous = combined.get(name);
    if (previous === undefined) combined.set(name, value);
    else if (name === 'held' || name === 'waiters') combined.set(name, previous + value);
    else combined.set(name, name.startsWith('round_trip.') ? Math.max(previous, value) : Math.min(previous, value));
  }
  return combined;
}
