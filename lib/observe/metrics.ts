import type { ICounters } from '../contract/component';
import type { EventReader, Gauges, LockEvent } from './LockEvent';

/** Each event has a counter by its name. */
export function countIn(counters: ICounters): EventReader {
  // Each lock has several events, and the next holder waits while they are counted.
  const names: Partial<Record<LockEvent['kind'], string>> = {};
  return (event) => {
    if (event.kind === 'gauges') {
      return settled(valuesIn(event.gauges).map(([name, value]) => counters.last(counterOf(name), value)));
    }
    if (event.kind === 'warning') return;
    const times = timesIn(event).map(([name, ms]) => counters.stats(name, ms));
    return settled([...times, counters.incrementOne((names[event.kind] ??= counterOf(event.kind)))]);
  };
}

/** Prometheus rejects all metrics of a process if one name has a `-`. The name of a master may have any character. */
const counterOf = (name: string): string => `redlock.${name.replaceAll(/[^\w.]/g, '_')}`;

/** Counters of other packages may return promises. */
const settled = (results: readonly unknown[]): Promise<unknown> | undefined =>
  results.some((result) => result !== undefined) ? Promise.all(results) : undefined;

type Measurement = readonly [name: string, value: number];

function timesIn(event: LockEvent): readonly Measurement[] {
  if (event.kind === 'released') return [['redlock.hold_time', event.heldMs]];
  if (event.kind !== 'acquired') return [];
  return [
    ['redlock.acquire_time', event.tookMs],
    ['redlock.wait_time', event.waitedMs],
  ];
}

function valuesIn({ held, waiters, masters }: Gauges): readonly Measurement[] {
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
