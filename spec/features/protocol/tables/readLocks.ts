import { stub } from 'sinon';
import { MAX_OWNER_LENGTH } from '../../../../lib/protocol/token';
import { fromErrorReply } from '../../../../lib/protocol/errors';
import type { RunScript } from '../../../../lib/protocol/Script';
import { ScriptAdapter } from '../../../../lib/master/ScriptAdapter';
import { type LockSource, readLocks } from '../../../../lib/protocol/readLocks';
import { readLocksCall } from '../calls';
import { ADMITTED, guard } from '../fixtures/guard';
import {
  DATA,
  FOREVER,
  list,
  LONGER,
  OTHER_LIBRARY,
  OURS,
  READER_A,
  READER_B,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { indexed } from '../fixtures/readerIndex';
import { FIRST, reservedFor, waiting } from '../fixtures/waiters';
import type { Row } from '../Row';
import { admissionRows } from './admissionRows';

/** The order of a scan is random, so no row may find more than one key with a lock. */
const call = readLocksCall('0', { pattern: '*' }, 1000);
const page = (...found: readonly unknown[]): unknown => ['page', '0', found];

const withOwner = (owner: string): string => OURS.replace('owner', owner);
const LONGEST = withOwner('x'.repeat(MAX_OWNER_LENGTH));

/**
 * Reads a page as the library does on a server that forbids SCAN in scripts. The client's own SCAN finds `b` and `a`.
 */
function readScannedKeys(run: RunScript): Promise<unknown> {
  const send = stub<Parameters<LockSource['run']>, Promise<unknown>>();
  send.callsFake((script, _numKeys, args) => run(script, [], [...args, '']));
  send.onFirstCall().rejects(fromErrorReply('A', new Error('ERR This Redis command is not allowed from script')));
  return readLocks(
    { address: 'A', run: send, scan: async () => ['17', ['b', 'a']], revokeAdmission() {} },
    '0',
    { pattern: '*' },
    10,
  );
}

export const READ_LOCKS_ROWS: readonly Row[] = [
  {
    rule: 'lists the locks that match the pattern, with their TTLs',
    before: { a: text(OURS), b: text(THEIRS) },
    call: readLocksCall('0', { pattern: 'a*' }, 1000),
    reply: page('a', OURS, TTL),
  },
  { rule: 'lists a lock that never expires', before: { key: text(OURS, FOREVER) }, call, reply: page('key', OURS, -1) },
  {
    rule: 'lists a lock with the longest owner',
    before: { key: text(LONGEST) },
    call,
    reply: page('key', LONGEST, TTL),
  },
  {
    rule: 'lists each live token of a list with its own TTL',
    before: { key: list([READER_A, 1], [THEIRS, -1], [READER_B, LONGER]) },
    call,
    reply: page('key', READER_A, 1, 'key', READER_B, LONGER),
  },
  {
    rule: 'skips the header and the cancelled entries of an indexed list',
    before: indexed(
      [
        [READER_A, TTL],
        [READER_B, TTL],
      ],
      { cancelled: READER_A },
    ),
    call,
    reply: page('key', READER_B, TTL),
  },
  {
    rule: 'skips reservations and other data without reading their whole values',
    before: { ...reservedFor(FIRST), a: DATA, b: OTHER_LIBRARY },
    acl: '-get',
    call,
    reply: page(),
  },
  ...(
    [
      ['the first dash of the UUID', OURS.replace('-', '_')],
      ['the last dash of the UUID', OURS.replace('-abc', '_abc')],
      ['the space after the UUID', OURS.replace(' ', '_')],
      ['an empty owner', withOwner('')],
      ['an owner that is too long', LONGEST.replace('x', 'xx')],
      ['a space in the owner', withOwner('two words')],
      ['the T of the time', OURS.replace('T', '_')],
      ['the Z of the time', OURS.replace('Z', '_')],
    ] as const
  ).map(([difference, value]): Row => ({
    rule: `skips a value that resembles a token or a list, except for ${difference}`,
    before: { a: text(value), b: list([value, TTL], [OURS, TTL]) },
    call,
    reply: page(),
  })),
  {
    rule: 'fails if it cannot read a key, which may be a lock',
    before: { key: text(OURS) },
    acl: '-getrange',
    call,
    reply: { error: 'NOPERM' },
  },
  {
    rule: 'fails if it is denied a key of another type, which shows that the ACL user is restricted',
    before: { key: text(OURS), other: DATA },
    acl: 'resetkeys ~key',
    call,
    reply: { error: 'NOPERM' },
  },
  {
    rule: 'does not read keys of other types if it is asked for strings',
    before: { key: text(OURS), other: DATA },
    acl: 'resetkeys ~key',
    call: readLocksCall('0', { pattern: '*', type: 'string' }, 1000),
    reply: page('key', OURS, TTL),
  },
  {
    rule: "does not read the library's own keys",
    before: { key: text(OURS), ...guard(ADMITTED), ...waiting([FIRST]) },
    acl: 'resetkeys ~key',
    call,
    reply: page('key', OURS, TTL),
  },
  {
    rule: 'reads the keys that the client has scanned itself',
    before: { a: text(OURS), b: text(THEIRS), c: text(OURS) },
    call: readScannedKeys,
    reply: {
      cursor: '17',
      locks: [
        { key: 'b', token: THEIRS, ttlMs: TTL },
        { key: 'a', token: OURS, ttlMs: TTL },
      ],
    },
  },
  {
    rule: 'lists only the keys of its voting slot in a cluster, without the hash tag',
    before: { '{tag}a': text(OURS), b: text(THEIRS) },
    adapt: (script) => new ScriptAdapter('{tag}', undefined, true).script(script),
    call,
    reply: page('a', OURS, TTL),
  },
  {
    rule: 'lists only the keys that a guard record under a prefix covers',
    before: { '{tag}a': text(OURS), b: text(THEIRS) },
    adapt: (script) => new ScriptAdapter('{tag}', { guard: true, channel: false, clock: false }).script(script),
    call,
    reply: page('{tag}a', OURS, TTL),
  },
  ...admissionRows({ before: { key: text(OURS) }, call, reply: page('key', OURS, TTL) }),
];
