import * as fc from 'fast-check';
import { acquire } from '../faultTools';
import type { Schedule, Step } from './Schedule';
import {
  CLIENTS,
  clientActions,
  dataLosses,
  linkFaults,
  masterFaults,
  processFaults,
  sharingActions,
  stepsOf,
} from './steps';

/** The delays reach from just above `node_timeout` to just above the round limit. */
const delayMs = fc.constantFrom(520, 600, 600, 700, 700, 1000, 1500, 1950, 2050);

/** Enough for an attempt to time out, and for the handshake that follows it. */
const NOTICED_AFTER_MS = 10_000;

const PAUSES_MS = [0, 10, 120, 500, 1500];

/**
 * So many masters answer later than `node_timeout` that there is no quorum without them. Once the clients have noticed
 * that, they make their calls, and the usual faults occur. The slowness of a master may end in the middle of those.
 */
export const slowQuorum: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(1, 2, 3, 3, 3, 4, 5),
    clients: fc.integer({ min: 2, max: CLIENTS }),
    latencyMs: fc.constantFrom(0.2, 0.2, 5),
    outageTimeoutMs: fc.constantFrom(null, null, null, 1200),
    areAllSlow: fc.boolean(),
    delays: fc.array(fc.record({ delayMs, ms: fc.constantFrom(16_000, 60_000, 60_000) }), {
      minLength: 5,
      maxLength: 5,
    }),
    steps: fc.oneof(
      ...[
        clientActions,
        sharingActions,
        dataLosses,
        [...clientActions, ...processFaults, ...linkFaults],
        [...clientActions, ...processFaults, ...linkFaults, ...masterFaults],
      ].map((kinds) => stepsOf(kinds, PAUSES_MS, 30, 5)),
    ),
  })
  .map(({ areAllSlow, delays, steps, ...settings }): Schedule => {
    const slowdowns = delays
      .slice(0, areAllSlow ? settings.masters : Math.ceil(settings.masters / 2))
      .map((delay, master): Step => ({ afterMs: 0, kind: 'slow', part: 'disk', master, ...delay }));
    const attempts = Array.from({ length: settings.clients }, (_, client) =>
      acquire(client, { keys: ['c'], heldMs: 1 }),
    );
    const later = steps.map((step, index) => (index === 0 ? { ...step, afterMs: NOTICED_AFTER_MS } : step));
    return { ...settings, steps: [...slowdowns, ...attempts, ...later] };
  });
