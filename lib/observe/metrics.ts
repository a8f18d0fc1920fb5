import type { ICounters } from '../contract/component';
import type { EventReader, Gauges, LockEvent } from './LockEvent';

/** Each event has a counter by its name. */
export function countIn(counters: ICounters): EventReader {
  return (event) => {
    if (event.kind === 'gauges') {
      return settled(valuesIn(event.gauges).map(([name, value]) => counters.last(counterOf(name), value)));
    }
    if (event.kind === 'warning') return;
    const times = timesIn(event).map(([name, ms]) => counters.stats(counterOf(name), ms));
    return settled([...times, counters.incrementOne(counterOf(event.kind))]);
  };
}

/** Prometheus rejects all metrics of a process if one name has a `-`. The name of a master may have any character. */
const counterOf = (name: string): string => `redlock.${name.replaceAll(/[^\w.]/g, '_')}`;

/** Counters of other packages may return promises. */
const settled = (results: readonly unknown[]): Promise<unknown> => Promise.all(results);

type Measurement = readonly [name: string, value: number];

function timesIn(event: LockEvent): readonly Measurement[] {
  if (event.kind === 'released') return [['hold_time', event.heldMs]];
  if (event.kind !== 'acquired') return [];
  return [
    ['acquire_time', event.tookMs],
    ['wait_time', event.waitedMs],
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
