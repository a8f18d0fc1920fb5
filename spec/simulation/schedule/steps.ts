import * as fc from 'fast-check';
import type { WriteError } from '../server/rejections';
import type { Step } from './Schedule';

/** fast-check generators of steps, in weighted groups from which the mixes are assembled. */

const WRITE_ERRORS: readonly WriteError[] = ['OOM', 'NOREPLICAS', 'MISCONF', 'READONLY', 'NOPERM'];

export const CLIENTS = 3;
const MASTERS = 5;

export const client = fc.nat({ max: CLIENTS - 1 });
export const master = fc.nat({ max: MASTERS - 1 });
export const nth = fc.nat({ max: 5 });
const key = fc.constantFrom('a', 'a', 'a', 'b');
const keys = fc.oneof(
  { weight: 5, arbitrary: key.map((name) => [name]) },
  { weight: 1, arbitrary: fc.constant(['a', 'b']) },
);
export const shortMs = fc.constantFrom(1, 5, 20, 50, 150, 300, 600);
const longMs = fc.constantFrom(50, 300, 600, 1500, 4000);
export const ttlMs = fc.constantFrom(100, 400, 1100, 3000, 30_000);
/** A stop can come before the first attempt has ended, during the wait, or under the lock. Most calls have none. */
export const stopAfterMs = fc.oneof({ weight: 3, arbitrary: fc.constant(null) }, { weight: 1, arbitrary: shortMs });
const jumpMs = fc.constantFrom(-3_600_000, -2000, -300, 300, 2000, 3_600_000);

export function step<Kind extends string, Parts extends object>(
  kind: Kind,
  parts: { [Name in keyof Parts]: fc.Arbitrary<Parts[Name]> },
) {
  return fc.record({ kind: fc.constant(kind), ...parts }) as unknown as fc.Arbitrary<{ kind: Kind } & Parts>;
}

const acquire = step('acquire', {
  client,
  keys,
  ttlMs,
  timeoutMs: fc.constantFrom(0, 0, 200, 1000, 5000),
  isRenewed: fc.boolean(),
  isFenced: fc.boolean(),
  heldMs: fc.oneof(fc.constant(null), shortMs),
  stopAfterMs,
});

/** Readers and writers of one key, and a semaphore with two permits. */
export const sharingActions = [
  ...[
    { keys: ['a'], lockKind: 'reader' },
    { keys: ['a'], lockKind: 'exclusive' },
    { keys: ['s'], lockKind: 2 },
  ].map(({ keys, lockKind }) => ({
    weight: 5,
    arbitrary: step('acquire', {
      client,
      keys: fc.constant(keys),
      lockKind: fc.constant(lockKind),
      ttlMs,
      timeoutMs: fc.constantFrom(0, 200, 1000, 5000),
      isRenewed: fc.boolean(),
      isFenced: fc.boolean(),
      heldMs: fc.oneof(fc.constant(null), shortMs),
      stopAfterMs,
    }),
  })),
  { weight: 5, arbitrary: step('release', { nth }) },
  { weight: 1, arbitrary: step('retain', { nth }) },
  { weight: 1, arbitrary: step('cancel', { nth }) },
  { weight: 2, arbitrary: step('extend', { nth, ttlMs }) },
  { weight: 2, arbitrary: step('hand-over', { nth, to: client }) },
  { weight: 1, arbitrary: step('close', { client, ms: shortMs }) },
];

/** The actions of clients. */
export const clientActions = [
  { weight: 12, arbitrary: acquire },
  { weight: 4, arbitrary: step('release', { nth }) },
  { weight: 1, arbitrary: step('retain', { nth }) },
  { weight: 1, arbitrary: step('cancel', { nth }) },
  { weight: 2, arbitrary: step('extend', { nth, ttlMs }) },
  { weight: 2, arbitrary: step('hand-over', { nth, to: client }) },
  { weight: 1, arbitrary: step('close', { client, ms: shortMs }) },
];

export const processFaults = [
  { weight: 1, arbitrary: step('crash', { client }) },
  { weight: 2, arbitrary: step('stall', { client, ms: longMs }) },
  { weight: 1, arbitrary: step('suspend', { client, ms: longMs }) },
  { weight: 1, arbitrary: step('set-clock', { client, ms: jumpMs }) },
];

export const linkFaults = [
  { weight: 1, arbitrary: step('cut', { client, master, ms: longMs }) },
  { weight: 2, arbitrary: step('cut-requests', { client, master, ms: longMs }) },
  { weight: 2, arbitrary: step('cut-replies', { client, master, ms: longMs }) },
  { weight: 2, arbitrary: step('reset', { client, master }) },
];

export const masterFaults = [
  { weight: 2, arbitrary: step('hang', { master, ms: longMs }) },
  {
    weight: 2,
    arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('kept', 'kept', 'lost', 'snapshot') }),
  },
  { weight: 1, arbitrary: step('save', { master }) },
  { weight: 1, arbitrary: step('flush', { master }) },
  { weight: 1, arbitrary: step('end-faults', { master }) },
  { weight: 1, arbitrary: step('reject-writes', { master, writeError: fc.constantFrom(...WRITE_ERRORS) }) },
];

/** Leases that are renewed and extended while masters are out of memory, reject writes, hang or are slow. */
export const renewalStress = [
  {
    weight: 3,
    arbitrary: step('acquire', {
      client,
      keys,
      ttlMs: fc.constantFrom(3000, 6000, 9000),
      timeoutMs: fc.constantFrom(0, 1000),
      isRenewed: fc.constant(true),
      isFenced: fc.boolean(),
      heldMs: fc.constant(null),
    }),
  },
  { weight: 2, arbitrary: step('extend', { nth, ttlMs: fc.constantFrom(3000, 6000, 9000) }) },
  { weight: 1, arbitrary: step('release', { nth }) },
  { weight: 1, arbitrary: step('hand-over', { nth, to: client }) },
  { weight: 3, arbitrary: step('reject-writes', { master, writeError: fc.constant('OOM') }) },
  { weight: 3, arbitrary: step('reject-writes', { master, writeError: fc.constantFrom(...WRITE_ERRORS), ms: longMs }) },
  { weight: 3, arbitrary: step('slow', { master, delayMs: fc.constantFrom(20, 100, 250), ms: longMs }) },
  { weight: 2, arbitrary: step('hang', { master, ms: shortMs }) },
  { weight: 1, arbitrary: step('restart', { master, ms: shortMs, data: fc.constant('kept') }) },
  { weight: 1, arbitrary: step('reset', { client, master }) },
];

/**
 * Replies that come late again and again, as on a link that loses packets. The library then keeps its connection, and
 * scripts run after their votes have been given up.
 */
export const lateReplies = [
  { weight: 6, arbitrary: step('slow', { master, delayMs: fc.constantFrom(220, 400, 700, 1800), ms: longMs }) },
  { weight: 5, arbitrary: step('cut-requests', { client, master, ms: fc.constantFrom(250, 250, 600, 1500) }) },
  { weight: 5, arbitrary: step('cut-replies', { client, master, ms: fc.constantFrom(250, 250, 600, 1500) }) },
  { weight: 1, arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('kept', 'lost') }) },
];

/** Commands from other software, and jumps of a master's clock. */
export const foreignCommands = [
  { weight: 1, arbitrary: step('foreign-lock', { master, key, ms: shortMs }) },
  { weight: 4, arbitrary: step('foreign-delete', { master, key, isEverywhere: fc.boolean() }) },
  { weight: 1, arbitrary: step('set-master-clock', { master, ms: jumpMs }) },
];

/** Locks that only some masters hold, and masters that lose their data. */
export const dataLosses = [
  {
    weight: 6,
    arbitrary: step('acquire', {
      client,
      keys: fc.constant(['a']),
      ttlMs: fc.constantFrom(3000, 30_000),
      timeoutMs: fc.constantFrom(0, 1000),
      isRenewed: fc.boolean(),
      isFenced: fc.boolean(),
      heldMs: fc.constantFrom(null, 600),
    }),
  },
  { weight: 1, arbitrary: step('release', { nth }) },
  { weight: 1, arbitrary: step('extend', { nth, ttlMs }) },
  { weight: 1, arbitrary: step('hand-over', { nth, to: client }) },
  { weight: 1, arbitrary: step('crash', { client }) },
  { weight: 4, arbitrary: step('cut', { client, master, ms: fc.constantFrom(300, 1500, 4000) }) },
  { weight: 1, arbitrary: step('save', { master }) },
  { weight: 1, arbitrary: step('flush', { master }) },
  { weight: 3, arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('lost', 'snapshot') }) },
];

/** A generator of one step or a group of steps, with its relative frequency. */
export type Weighted = { readonly weight: number; readonly arbitrary: fc.Arbitrary<object | readonly object[]> };

const PAUSES_MS = [0, 0, 1, 3, 10, 40, 120, 500];

/**
 * @param pausesMs the possible delays between two steps
 * @param maxLength the largest number of steps or groups of steps
 */
export function stepsOf(
  kinds: readonly Weighted[],
  pausesMs = PAUSES_MS,
  maxLength = 40,
  minLength = 0,
): fc.Arbitrary<readonly Step[]> {
  const timed = fc.tuple(fc.constantFrom(...pausesMs), fc.oneof(...(kinds as Weighted[])));
  const group = timed.map(([afterMs, what]) => stepsAfter(afterMs, what));
  return fc.array(group, { minLength, maxLength, size: 'max' }).map((steps) => steps.flat() as readonly Step[]);
}

/** Turns a step or a group of steps into a list that starts after a delay. */
export function stepsAfter(afterMs: number, what: object | readonly object[]): readonly object[] {
  return [what].flat().map((part, index) => ({ afterMs: index === 0 ? afterMs : 0, ...part }));
}
