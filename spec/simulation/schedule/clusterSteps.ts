import * as fc from 'fast-check';
import type { ClusterSettings } from '../cluster/Cluster';
import { master, step, type Weighted } from './steps';

/** Generators of clusters and their faults. The `master` of a step means the node that serves that voting slot. */

export const clusters: fc.Arbitrary<ClusterSettings> = fc.record({
  nodeTimeoutMs: fc.constantFrom(2000, 2000, 6000),
  needsAllSlots: fc.boolean(),
  // Sometimes one node serves two voting slots.
  votes: fc.constantFrom([0, 1, 2], [0, 1, 2], [0, 1, 2], [0, 0, 2], [0, 1, 1]),
  hasSpareNode: fc.boolean(),
});

/** Some of these durations exceed the node timeout, and so cause a failover. */
const awayMs = fc.constantFrom(600, 2500, 5000, 9000, 20_000);

const lag = fc.constantFrom(0, 5, 300);

/** A node failure, sometimes preceded by replication lag so that writes are lost. */
function lost<Parts extends object>(kind: string, parts: { [Name in keyof Parts]: fc.Arbitrary<Parts[Name]> }) {
  return fc.tuple(step(kind, { master, ...parts }), lag).map(([loss, ms]) =>
    ms === 0
      ? [loss]
      : [
          { kind: 'lag', master: loss.master, ms },
          { ...loss, afterMs: ms - 1 },
        ],
  );
}

export const clusterFaults: readonly Weighted[] = [
  { weight: 2, arbitrary: step('fail-over', { master, ms: fc.constantFrom(20, 200) }) },
  { weight: 2, arbitrary: lost('isolate', { ms: awayMs }) },
  { weight: 2, arbitrary: lost('hang', { ms: awayMs }) },
  { weight: 2, arbitrary: lost('restart', { ms: awayMs, data: fc.constantFrom('kept', 'lost', 'snapshot') }) },
  { weight: 3, arbitrary: step('move-slot', { master, nth: fc.nat({ max: 1 }), ms: fc.constantFrom(0, 3000, 9000) }) },
  { weight: 1, arbitrary: step('restart', { master, ms: fc.constant(1), data: fc.constantFrom('kept', 'lost') }) },
  { weight: 2, arbitrary: step('flush', { master }) },
];
