import { ScriptAdapter } from '../../../../lib/master/ScriptAdapter';
import { CLAIM_OWNER_LENGTH, type CopyClaim, encodeClaim } from '../../../../lib/protocol/guardRecord';
import { mergeLocks } from '../../../../lib/protocol/mergeLocks';
import type { StoredLock } from '../../../../lib/protocol/readLocks';
import { GUARD_KEY, TOMBSTONE_WINDOW_MS } from '../../../../lib/protocol/constants';
import { captureCall, type ScriptCall } from '../calls';
import { ADMITTED, EARLIER_INCARNATION, FIELD, guard, INCARNATION, MEMBERSHIP, tombstone } from '../fixtures/guard';
import {
  DATA,
  FOREVER,
  hash,
  list,
  LONGER,
  OTHER_LIBRARY,
  OURS,
  READER_A,
  READER_B,
  readers,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { FIRST, keepalive, reservedFor } from '../fixtures/waiters';
import type { Row } from '../Row';
import { NOW_MS } from '../stoppedClock';

const TARGET = { membershipId: MEMBERSHIP, incarnation: INCARNATION };
const CLAIM_FIELD = `claim${FIELD}`;
const CLAIM: CopyClaim = {
  processId: 'a'.repeat(CLAIM_OWNER_LENGTH),
  masterClockMs: 1,
  renewedAt: { uptimeMs: 1, wallMs: 1 },
};
const THEIR_CLAIM = encodeClaim({ ...CLAIM, processId: 'b'.repeat(CLAIM_OWNER_LENGTH) });

/** The fields of the guard record before a copy, and after each of its steps. */
const RECOVERING = { life: INCARNATION };
const COPYING = { ...RECOVERING, [CLAIM_FIELD]: encodeClaim(CLAIM), copying: NOW_MS + TOMBSTONE_WINDOW_MS };

/** A lock whose copy must get this TTL. The encoder adds 2 ms, because both masters round their clocks. */
const copy = (token: string, ttlMs: number = TTL, key = 'key'): StoredLock => ({ key, token, ttlMs: ttlMs - 2 });

function merge(locks: readonly StoredLock[], replaceableClaim = ''): ScriptCall {
  return captureCall((run) => mergeLocks(run, TARGET, CLAIM, replaceableClaim, locks));
}

const GIVE_UP = captureCall((run) => mergeLocks(run, TARGET, CLAIM.processId, '', []));

const CLAIMING: readonly Row[] = [
  {
    rule: 'takes the copy claim, and asks releases for tombstones',
    before: guard(RECOVERING),
    call: merge([]),
    reply: ['merged'],
    after: guard(COPYING),
  },
  {
    rule: 'takes a claim that has been given up',
    before: guard({ ...RECOVERING, [CLAIM_FIELD]: '' }),
    call: merge([], THEIR_CLAIM),
    reply: ['merged'],
    after: guard(COPYING),
  },
  {
    rule: "renews the caller's own claim",
    before: guard({ ...RECOVERING, [CLAIM_FIELD]: encodeClaim({ ...CLAIM, masterClockMs: 2 }) }),
    call: merge([]),
    reply: ['merged'],
    after: guard(COPYING),
  },
  {
    rule: 'copies nothing while another process has the claim',
    before: guard({ ...RECOVERING, [CLAIM_FIELD]: THEIR_CLAIM }),
    call: merge([copy(OURS)]),
    reply: ['claimed'],
  },
  {
    rule: 'replaces the claim that the caller has found to be stale',
    before: guard({ ...RECOVERING, [CLAIM_FIELD]: THEIR_CLAIM }),
    call: merge([], THEIR_CLAIM),
    reply: ['merged'],
    after: guard(COPYING),
  },
  {
    rule: "gives the caller's claim up",
    before: guard(COPYING),
    call: GIVE_UP,
    reply: ['merged'],
    after: guard({ ...COPYING, [CLAIM_FIELD]: '' }),
  },
  {
    rule: "does not give up another process's claim",
    before: guard({ ...COPYING, [CLAIM_FIELD]: THEIR_CLAIM }),
    call: GIVE_UP,
    reply: ['claimed'],
  },
  { rule: 'copies nothing to a master that has been flushed', call: merge([copy(OURS)]), reply: ['changed'] },
  {
    rule: 'copies nothing into another incarnation',
    before: guard({ life: EARLIER_INCARNATION }),
    call: merge([copy(OURS)]),
    reply: ['changed'],
  },
  {
    rule: 'copies nothing to a master that has been admitted meanwhile',
    before: guard({ ...RECOVERING, ...ADMITTED }),
    call: merge([copy(OURS)]),
    reply: ['changed'],
  },
  {
    rule: 'uses the keys of its voting slot in a cluster',
    before: { [`{tag}${GUARD_KEY}`]: hash(RECOVERING) },
    adapt: (script) => new ScriptAdapter('{tag}', undefined, true).script(script),
    call: { ...merge([copy(OURS)]), keys: [`{tag}${GUARD_KEY}`] },
    reply: ['merged'],
    after: { [`{tag}${GUARD_KEY}`]: hash(COPYING), '{tag}key': text(OURS) },
  },
];

const TOMBSTONES_EXIST = guard({ ...COPYING, noted: NOW_MS + 1 });

/** These rows run during a copy, so they leave out the guard record unless it differs. */
const MERGING: readonly Row[] = [
  {
    rule: 'writes each lock to its free key',
    call: merge([copy(OURS, TTL, 'a'), copy(THEIRS, LONGER, 'b')]),
    reply: ['merged'],
    after: { a: text(OURS), b: text(THEIRS, LONGER) },
  },
  {
    rule: 'prolongs a token that expires sooner than its copy',
    before: { key: text(OURS, SHORTER) },
    call: merge([copy(OURS)]),
    reply: ['merged'],
    after: { key: text(OURS) },
  },
  {
    rule: 'does not shorten a token that expires later than its copy',
    before: { key: text(OURS, LONGER) },
    call: merge([copy(OURS)]),
    reply: ['merged'],
  },
  {
    rule: 'leaves keys that never expire as they are',
    before: { a: text(OURS, FOREVER), b: text(THEIRS, FOREVER) },
    call: merge([copy(OURS, TTL, 'a'), copy(OURS, TTL, 'b')]),
    reply: ['merged'],
  },
  {
    rule: 'keeps both of two different tokens, and the key until the later one expires',
    before: { key: text(THEIRS, LONGER) },
    call: merge([copy(OURS)]),
    reply: ['merged'],
    after: { key: list([THEIRS, LONGER], [OURS, TTL]) },
  },
  {
    rule: 'gives each token of a list its latest expiry, and drops expired ones',
    before: { key: list([READER_A, SHORTER], [THEIRS, 0], [READER_B, LONGER]) },
    call: merge([copy(READER_A), copy(READER_B)]),
    reply: ['merged'],
    after: { key: list([READER_A, TTL], [READER_B, LONGER]) },
  },
  {
    rule: 'overwrites a reservation',
    before: reservedFor(FIRST),
    call: merge([copy(OURS)]),
    reply: ['merged'],
    after: { key: text(OURS), ...keepalive(FIRST) },
  },
  {
    rule: 'names a key that holds another Redis type',
    before: { key: DATA },
    call: merge([copy(OURS)]),
    reply: ['foreign', 'key'],
  },
  {
    rule: "names a key that holds another library's value",
    before: { key: OTHER_LIBRARY },
    call: merge([copy(OURS)]),
    reply: ['foreign', 'key'],
  },
  {
    rule: 'fails if it cannot read a taken key',
    before: { key: text(THEIRS) },
    acl: '-get',
    call: merge([copy(OURS)]),
    reply: { error: 'NOPERM' },
  },
  {
    rule: 'skips a token that has a tombstone, and writes the others',
    before: { ...TOMBSTONES_EXIST, ...tombstone('key', READER_A) },
    call: merge([copy(READER_A), copy(READER_B)]),
    reply: ['merged'],
    after: { ...TOMBSTONES_EXIST, ...tombstone('key', READER_A), key: text(READER_B) },
  },
  {
    rule: 'ignores a tombstone of an earlier incarnation, because a repair may have followed it',
    before: { ...TOMBSTONES_EXIST, ...tombstone('key', OURS, TTL, EARLIER_INCARNATION) },
    call: merge([copy(OURS)]),
    reply: ['merged'],
    after: { ...TOMBSTONES_EXIST, ...tombstone('key', OURS, TTL, EARLIER_INCARNATION), key: text(OURS) },
  },
  {
    rule: 'copies a thousand readers with one write, because the script blocks the master',
    call: merge(readers(1000).map((holder) => copy(...holder))),
    reply: ['merged'],
    after: { key: list(...readers(1000)) },
    commands: { hmget: 1, hget: 1, hset: 2, time: 1, get: 1, pttl: 1, set: 1 },
  },
];

function duringCopy({ before = {}, after = before, ...row }: Row): Row {
  return { ...row, before: { ...guard(COPYING), ...before }, after: { ...guard(COPYING), ...after } };
}

export const MERGE_LOCKS_ROWS: readonly Row[] = [...CLAIMING, ...MERGING.map(duringCopy)];
