import fc from 'fast-check';
import { IDENTIFY } from '../../../lib/master/Handshake';
import { MARKER, script, type Script } from '../../../lib/master/Script';
import { ACQUIRE, acquireArguments, TRY_ACQUIRE } from '../../../lib/protocol/acquire';
import { ACQUIRE_SHARED } from '../../../lib/protocol/acquireShared';
import { EXTEND, HOLDS } from '../../../lib/protocol/extend';
import { KEPT_MS, LEAVE } from '../../../lib/protocol/queue';
import { MERGE_LOCKS } from '../../../lib/protocol/mergeLocks';
import { READ_LOCKS } from '../../../lib/protocol/readLocks';
import { READ_RECORD, WRITE_RECORD } from '../../../lib/protocol/record';
import { WRITE_NUMBER } from '../../../lib/protocol/writeNumber';
import { RELEASE, SILENT, TAKE_BACK } from '../../../lib/protocol/release';
import { withShortIndexes } from '../server/shortIndexes';
import type { Operation, Word } from './Operation';
import * as values from './values';

/** The scripts of the library, and random calls of them. A new script needs an entry in both lists. */

/** All scripts that locks need, by their names. No simulated client inspects a key. */
export const SCRIPTS: ReadonlyMap<string, Script> = new Map(
  Object.entries({
    acquire: withLongKeep(ACQUIRE),
    'acquire shared': withLongKeep(ACQUIRE_SHARED),
    extend: EXTEND,
    release: withLongKeep(RELEASE),
    'take back': withLongKeep(TAKE_BACK),
    holds: HOLDS,
    'try acquire': TRY_ACQUIRE,
    'read record': READ_RECORD,
    'write record': WRITE_RECORD,
    'read locks': READ_LOCKS,
    'merge locks': MERGE_LOCKS,
    'write number': WRITE_NUMBER,
    leave: withLongKeep(LEAVE),
    identify: IDENTIFY,
  }).map(([name, { source }]) => [name, script(withShortIndexes(source))]),
);

/** Keeps a released key for a waiter for longer than a sequence takes. */
function withLongKeep({ source }: Script): Script {
  return script(source.replaceAll(`'PX', ${KEPT_MS}, 'NX'`, "'PX', 300000, 'NX'"));
}

const { claim, fencingNumber, formerTokens, key, keys, life, list, mark, memory, token, ttlMs, waiter } = values;

/** How long the masters remember a queue. {@link withUniqueTimes} replaces it. */
const UNIQUE_MS = -1_000_000;

const marker = fc.constant([MARKER]);
const noKeys = fc.constant([]);
const flag = fc.constantFrom('', '1');
const place = fc.record({
  waiter,
  sinceMs: values.oneOf([0, 1_000_000, 2_000_000]).map((ms) => -ms),
  queueMs: fc.constant(UNIQUE_MS),
  keepMs: fc.constantFrom(0, 300_000),
  outlasted: fc.constantFrom('', '1'.repeat(8)),
  hasYielded: fc.constantFrom(false, false, true),
});
/** How long a waiter has waited that returns to the queue, and how long the masters remember the queue. */
const returnToQueue = fc.constantFrom(['', ''], ['', ''], [1_000_000, UNIQUE_MS]);

const acquireArgs = fc
  .tuple(token, ttlMs, fc.option(place), fc.option(fencingNumber), mark)
  .map(([token, ttlMs, ticket, number, mark]) => [
    ...acquireArguments({ keys: [], token, ttlMs, number, ticket }),
    mark,
  ]);

/** Random calls of all scripts. */
export const scriptCalls: readonly { readonly weight: number; readonly arbitrary: fc.Arbitrary<Operation> }[] = [
  scriptCall(10, 'acquire', keys, acquireArgs),
  scriptCall(
    8,
    'acquire shared',
    key.map((one) => [one]),
    acquireArgs,
  ),
  scriptCall(4, 'extend', keys, flat(token, ttlMs, flag, flag, formerTokens, mark)),
  scriptCall(
    4,
    'release',
    keys,
    flat(token, fc.constantFrom('', SILENT, ...values.WAITERS), returnToQueue, formerTokens, mark),
  ),
  scriptCall(2, 'leave', keys, fc.tuple(waiter)),
  scriptCall(2, 'take back', keys, fc.tuple(token, mark)),
  scriptCall(2, 'holds', keys, flat(token, fc.constant(['', '', '']), formerTokens, mark)),
  scriptCall(
    1,
    'try acquire',
    key.map((one) => [one]),
    fc.constant([]),
  ),
  scriptCall(1, 'read record', marker, fc.tuple(list, fc.constantFrom('', 'of another server'))),
  scriptCall(
    3,
    'write record',
    marker,
    flat(memory, memory, life, fencingNumber, fc.constantFrom('', '1'), list, fc.constant(''), list, life),
  ),
  scriptCall(3, 'read locks', noKeys, fc.tuple(fc.constant('0'), fc.constantFrom('a*', 'b*'), fc.constant(1000), mark)),
  scriptCall(
    3,
    'merge locks',
    marker,
    flat(list, life, claim, claim, key, token, ttlMs, fc.option(fc.tuple(key, token, ttlMs), { nil: [] })),
  ),
  scriptCall(2, 'write number', keys, fc.tuple(token, fencingNumber, mark)),
  // The script compares start times with a tolerance of two seconds.
  scriptCall(1, 'identify', marker, fc.tuple(life, fc.constantFrom(-1, 1000, 2000))),
];

function scriptCall(
  weight: number,
  name: string,
  keys: fc.Arbitrary<readonly string[]>,
  args: fc.Arbitrary<readonly Word[]>,
) {
  const arbitrary = fc.tuple(keys, args).map(([keys, args]): Operation => ({ kind: 'script', name, keys, args }));
  return { weight, arbitrary };
}

/** Joins single values and lists to one list of arguments. */
function flat(...parts: readonly fc.Arbitrary<Word | readonly Word[]>[]): fc.Arbitrary<readonly Word[]> {
  return fc.tuple(...parts).map((args) => args.flat());
}

/**
 * Gives each operation another time for its queue. A script compares this time with what is left of an earlier one. With
 * equal times the result would depend on single ms.
 */
export function withUniqueTimes(operations: readonly Operation[], maxOperations: number): readonly Operation[] {
  return operations.map((operation, index) => {
    if (operation.kind !== 'script') return operation;
    const queueMs = 130_000 + ((index * 7) % maxOperations) * 20_000;
    return { ...operation, args: operation.args.map((arg) => (arg === UNIQUE_MS ? queueMs : arg)) };
  });
}
