/** Random sequences of scripts, commands and faults. */
import * as fc from 'fast-check';
import { GUARD_FORMAT, GUARD_KEY, RESERVED_PREFIX } from '../../../lib/protocol/constants';
import type { Operation, ReproducibleError, Word } from './Operation';
import { lockCalls, type RandomCall, recoveryCalls, toOperation, uniqueQueueTtlMs } from './scriptCalls';
import * as values from './values';

const MAX_OPERATIONS = 30;

type Weighted = { readonly weight: number; readonly arbitrary: fc.Arbitrary<Operation> };

const { claim, key, incarnation, membership, tokens, ttlMs, waiter } = values;
const claimField = membership.map((field) => `claim${field}`);
const anyKey = fc.oneof(key, values.queue, fc.constant(GUARD_KEY));

/** Commands that prepare the keys, or change them like another application. */
const commands: readonly Weighted[] = [
  command(1, 'set', anyKey, values.token),
  command(1, 'set', key, values.token, 'px', ttlMs),
  command(1, 'hset', anyKey, values.guardField, values.guardValue),
  command(4, 'hset', GUARD_KEY, values.guardField, values.guardValue),
  // Without these two commands, few sequences would have an admitted master, or a recovering one.
  command(4, 'hset', GUARD_KEY, 'format', GUARD_FORMAT, 'life', 'n1', membership, 'n1'),
  command(2, 'hset', GUARD_KEY, 'format', GUARD_FORMAT, 'life', incarnation, membership, '', claimField, claim),
  command(2, 'set', key, tokens, 'px', ttlMs),
  command(1, 'set', key, values.oneOf(values.WAITERS.map((name) => `${RESERVED_PREFIX}${name}`)), 'px', ttlMs),
  command(1, 'zadd', anyKey, 'nx', fc.constantFrom(1, 2, 3), waiter),
  command(2, 'del', anyKey),
  command(1, 'pexpire', anyKey, ttlMs),
  command(1, 'pttl', anyKey),
  { weight: 2, arbitrary: anyKey.map((key): Operation => ({ kind: 'expire', key })) },
];

const WRITE_ERRORS: readonly ReproducibleError[] = ['OOM', 'NOREPLICAS', 'READONLY', 'NOPERM'];

const faults: readonly Weighted[] = [
  {
    weight: 1,
    arbitrary: values.oneOf(WRITE_ERRORS).map((writeError): Operation => ({ kind: 'reject-writes', writeError })),
  },
  { weight: 1, arbitrary: fc.constant<Operation>({ kind: 'reject-writes', writeError: null }) },
  {
    weight: 1,
    arbitrary: values.oneOf(['a', null]).map((prefix): Operation => ({ kind: 'restrict-keys', prefix })),
  },
];

/** Random operations on one server. */
export const sequences: fc.Arbitrary<readonly Operation[]> = fc
  .array(fc.oneof(...lockCalls(values.fencingToken), ...recoveryCalls, ...commands, ...faults), {
    maxLength: MAX_OPERATIONS,
    size: 'max',
  })
  .map((steps) => steps.map(encodeStep));

function encodeStep(step: RandomCall | Operation, index: number): Operation {
  if ('kind' in step) return step;
  return toOperation(step.encode({ queueTtlMs: uniqueQueueTtlMs(index, MAX_OPERATIONS), sharesClock: false }));
}

function command(weight: number, ...words: readonly (Word | fc.Arbitrary<Word>)[]): Weighted {
  const arbitraries = words.map((word) => (typeof word === 'object' ? word : fc.constant(word)));
  return { weight, arbitrary: fc.tuple(...arbitraries).map((words): Operation => ({ kind: 'command', words })) };
}
