/** Exports the library's metrics with prom-client. Pass this object as the `counters` option. */
import { Counter, Gauge, Histogram } from 'prom-client';

const events = new Counter({ name: 'lock_events', help: 'Lock events', labelNames: ['name'] });
const values = new Gauge({ name: 'lock_values', help: 'Votes, held locks and waiters', labelNames: ['name'] });
const times = new Histogram({ name: 'lock_seconds', help: 'Lock durations', labelNames: ['name'] });

export const counters = {
  increment: (name: string, count: number) => events.inc({ name }, count),
  last: (name: string, value: number) => values.set({ name }, value),
  stats: (name: string, ms: number) => times.observe({ name }, ms / 1000),
};
