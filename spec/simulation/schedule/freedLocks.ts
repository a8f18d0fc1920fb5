/**
 * Schedules in which the locks of programs on a single master end in many ways, some of them without their holders'
 * knowledge, while the holders check them. The master then restarts. `FreedLockRun` runs and judges each program.
 */
import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';
import { CLIENTS, client, nth, shortMs, step, stepsOf, type Weighted } from './steps';

/** The ways in which a program that uses only this library can end a lock. */
const LIBRARY_ENDINGS = [
  'release',
  'expire',
  'force',
  'release by value',
  'extend by value and release',
  'extend by value, release in the owner',
  'shorten by value',
  'shorten by value and release',
] as const;

export type Ending = (typeof LIBRARY_ENDINGS)[number] | 'DEL';

/** A process takes locks with the `Redlock` class, and passes their values to another one. */
export interface FreedLockProgram {
  readonly kind: 'free-locks';
  readonly client: number;
  readonly to: number;
  /** How each lock ends. */
  readonly endings: readonly Ending[];
  /** The locks are taken within this time, and each is held for up to as long again. */
  readonly spreadMs: number;
}

/** For how long a program runs. The restart of its master falls into that time. */
export const PROGRAM_MS = 32_000;

const master = fc.constant(0);

const libraryEnding = fc.constantFrom<Ending>(...LIBRARY_ENDINGS);
const several = (ending: fc.Arbitrary<Ending>): fc.Arbitrary<readonly Ending[]> =>
  fc.array(ending, { minLength: 2, maxLength: 24, size: 'max' });

const program = step('free-locks', {
  client,
  to: client,
  endings: fc.oneof(
    several(libraryEnding),
    libraryEnding.chain((ending) => several(fc.constant(ending))),
    // A single deletion is an operator's.
    several(libraryEnding).map((endings): readonly Ending[] => [...endings, 'DEL']),
    several(fc.oneof(libraryEnding, fc.constant<Ending>('DEL'))),
    several(fc.constant<Ending>('DEL')),
  ),
  spreadMs: fc.constantFrom(500, 4000, 10_000),
});

const acquire = step('acquire', {
  client,
  keys: fc.constantFrom(['a'], ['b'], ['a', 'b']),
  ttlMs: fc.constantFrom(1100, 30_000),
  timeoutMs: fc.constant(0),
  isRenewed: fc.constant(false),
  isFenced: fc.constant(false),
  heldMs: fc.oneof(fc.constant(null), shortMs),
});

/** The calls of `RedisLock`, and delays that let other processes overtake a check. */
const races: readonly Weighted[] = [
  { weight: 4, arbitrary: acquire },
  { weight: 3, arbitrary: step('hand-over', { nth, to: client }) },
  { weight: 1, arbitrary: step('release', { nth }) },
  { weight: 1, arbitrary: step('extend', { nth, ttlMs: fc.constantFrom(400, 30_000) }) },
  { weight: 3, arbitrary: step('cut-requests', { client, master, ms: fc.constantFrom(50, 200) }) },
  { weight: 1, arbitrary: step('stall', { client, ms: fc.constantFrom(50, 300) }) },
  { weight: 2, arbitrary: step('reset', { client, master }) },
];

const restart = step('restart', { master, ms: fc.constantFrom(1, 600), data: fc.constantFrom('lost', 'kept') });

export const freedLocks: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constant(1),
  clients: fc.constant(CLIENTS),
  latencyMs: fc.constantFrom(0.2, 5, 20),
  doHoldersReturn: fc.constant(true),
  steps: fc
    .tuple(
      stepsOf([{ weight: 1, arbitrary: program }], [0, 120], 2, 1),
      stepsOf(races, [0, 120, 500, 1000], 12),
      stepsOf([{ weight: 1, arbitrary: restart }], [3000, 9000, 15_000], 1, 1),
    )
    .map((parts): readonly Step[] => [...parts.flat(), { afterMs: PROGRAM_MS, kind: 'end-faults', master: 0 }]),
});
