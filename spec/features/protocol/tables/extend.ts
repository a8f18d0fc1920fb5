import type { ExtendRequest } from '../../../../lib/protocol/extend';
import { placeholderProof } from '../../../../lib/protocol/guardScripts';
import { extendCall, type ScriptCall } from '../calls';
import { ADMITTED, FIELD, guard, MEMBERSHIP, NOTED, PROOF } from '../fixtures/guard';
import {
  type Holder,
  list,
  LONGER,
  OUR_READER,
  OURS,
  PREVIOUS,
  READER_A,
  READER_B,
  shortening,
  SHORTER,
  text,
  THEIRS,
  tokenOf,
  TTL,
} from '../fixtures/locks';
import { indexed } from '../fixtures/readerIndex';
import { FIRST, notice, SECOND, waiting } from '../fixtures/waiters';
import type { Keys, Row } from '../Row';

/** By default, the call renews `OURS` on `key`. */
function extend(request: Partial<ExtendRequest> = {}, proof = ''): ScriptCall {
  const renewal = { ttlMs: TTL, maxReplacedMs: TTL, isLeaseValid: true, isNotifying: true, previousTokens: [] };
  return { ...extendCall({ keys: ['key'], token: OURS, isForeign: false, ...renewal, ...request }), proof };
}

const DUE: Keys = { key: text(OURS, SHORTER) };
const RENEWED: Keys = { key: text(OURS) };
const SHARED: readonly Holder[] = [
  [OUR_READER, SHORTER],
  [READER_A, LONGER],
];
const SHARED_RENEWED: Keys = { key: list([READER_A, LONGER], [OUR_READER, TTL]) };

export const EXTEND_ROWS: readonly Row[] = [
  {
    rule: 'gives every key the new TTL',
    before: { a: text(OURS, SHORTER), b: text(OURS, 1) },
    call: extend({ keys: ['a', 'b'] }),
    reply: 2,
    after: { a: text(OURS), b: text(OURS) },
  },
  ...[true, false].map((isForeign): Row => ({
    rule: `${isForeign ? 'records the' : 'keeps no record of the'} shortening of ${isForeign ? 'a foreign' : 'an own'} lock`,
    before: { key: text(OURS, LONGER) },
    call: extend({ isForeign, maxReplacedMs: Infinity }),
    reply: 1,
    after: { ...RENEWED, ...(isForeign && shortening('key', OURS)) },
  })),
  {
    rule: 'keeps no record if a foreign lock lasts as long as before',
    before: RENEWED,
    call: extend({ isForeign: true }),
    reply: 1,
  },
  {
    rule: 'keeps the longer record of an earlier shortening',
    before: { key: text(OURS, TTL), ...shortening('key', OURS) },
    call: extend({ isForeign: true, ttlMs: SHORTER }),
    reply: 1,
    after: { ...DUE, ...shortening('key', OURS) },
  },
  { rule: 'never restores a lock', call: extend(), reply: 0 },
  ...['a', 'b'].map((lost): Row => ({
    rule: `extends neither a nor b if another client has taken ${lost}`,
    before: { a: text(OURS, SHORTER), b: text(OURS, SHORTER), [lost]: text(THEIRS) },
    call: extend({ keys: ['a', 'b'] }),
    reply: 0,
  })),
  {
    rule: 'abstains if a key has another exclusive token too',
    before: { a: list([OURS, SHORTER], [THEIRS, SHORTER]), b: text(OURS) },
    call: extend({ keys: ['a', 'b'] }),
    reply: ['unclear'],
  },
  {
    rule: 'extends a lock whose rival in a list has expired',
    before: { key: list([OURS, SHORTER], [THEIRS, 0]) },
    call: extend(),
    reply: 1,
    after: RENEWED,
  },
  {
    rule: 'keeps the longer TTL of an extension that has overtaken it',
    before: { key: text(OURS, TTL + 1) },
    call: extend(),
    reply: 1,
  },
  {
    rule: 'shortens a lock if the caller expects its remaining time',
    before: { key: text(OURS, LONGER) },
    call: extend({ maxReplacedMs: LONGER }),
    reply: 1,
    after: RENEWED,
  },
  {
    rule: 'replaces any previous token of an adopted lock, together with its TTL',
    before: { key: text(PREVIOUS, LONGER) },
    call: extend({ previousTokens: [tokenOf(9), PREVIOUS] }),
    reply: 1,
    after: RENEWED,
  },
  {
    rule: "changes only the caller's expiry among readers",
    before: { key: list(...SHARED) },
    call: extend({ token: OUR_READER }),
    reply: 1,
    after: SHARED_RENEWED,
  },
  {
    rule: "keeps a reader's longer TTL from an extension that has overtaken it",
    before: { key: list([READER_A, LONGER], [OUR_READER, TTL + 1]) },
    call: extend({ token: OUR_READER }),
    reply: 1,
  },
  {
    rule: 'does not revive an expired reader',
    before: { key: list([OUR_READER, 0], [READER_A, TTL]) },
    call: extend({ token: OUR_READER }),
    reply: 0,
  },
  {
    rule: "replaces an indexed reader's entry, and keeps the fingerprint",
    before: indexed(SHARED),
    call: extend({ token: OUR_READER }),
    reply: 1,
    after: indexed(SHARED, { cancelled: OUR_READER, appended: [OUR_READER, TTL] }),
  },
  {
    rule: 'removes the previous token of an adopted reader from the index',
    before: indexed(SHARED),
    call: extend({ token: READER_B, previousTokens: [OUR_READER] }),
    reply: 1,
    after: indexed(SHARED, { cancelled: OUR_READER, appended: [READER_B, TTL] }),
  },
  {
    rule: 'notifies the first waiter if the lock now expires sooner',
    before: { key: text(OURS, LONGER), ...waiting([FIRST, SECOND]) },
    call: extend({ maxReplacedMs: Infinity }),
    reply: 1,
    after: { ...RENEWED, ...waiting([FIRST, SECOND]) },
    messages: [notice(FIRST)],
  },
  {
    rule: 'notifies nobody of a renewal',
    before: { ...DUE, ...waiting([FIRST]) },
    call: extend(),
    reply: 1,
    after: { ...RENEWED, ...waiting([FIRST]) },
  },
  {
    rule: 'notifies nobody if notifications are off',
    before: { key: text(OURS, LONGER), ...waiting([FIRST]) },
    call: extend({ maxReplacedMs: Infinity, isNotifying: false }),
    reply: 1,
    after: { ...RENEWED, ...waiting([FIRST]) },
  },
  {
    rule: 'notifies nobody if another reader keeps the key for as long as before',
    before: { key: list([OUR_READER, LONGER], [READER_A, LONGER]), ...waiting([FIRST]) },
    call: extend({ token: OUR_READER, maxReplacedMs: Infinity }),
    reply: 1,
    after: { ...SHARED_RENEWED, ...waiting([FIRST]) },
  },
  {
    rule: 'extends a lock on a full master, and reports the rejection',
    before: DUE,
    server: 'full',
    call: extend(),
    reply: [1, 'OOM'],
    after: RENEWED,
  },
  {
    rule: 'replaces a previous token on a full master',
    before: { key: text(PREVIOUS) },
    server: 'full',
    call: extend({ previousTokens: [PREVIOUS] }),
    reply: [1, 'OOM'],
    after: RENEWED,
  },
  {
    rule: 'extends a reader on a full master',
    before: { key: list(...SHARED) },
    server: 'full',
    call: extend({ token: OUR_READER }),
    reply: [1, 'OOM'],
    after: SHARED_RENEWED,
  },
  {
    rule: 'shortens a lock if SET is denied',
    before: { key: text(OURS, LONGER) },
    acl: '-set',
    call: extend({ maxReplacedMs: LONGER }),
    reply: [1, 'NOPERM'],
    after: RENEWED,
  },
  {
    rule: "fails for a reader if SET is denied, and does not shorten the other readers' key",
    before: { key: list(...SHARED) },
    acl: '-set',
    call: extend({ token: OUR_READER }),
    reply: { error: 'NOPERM' },
  },
  { rule: 'fails on a replica', before: DUE, server: 'replica', call: extend(), reply: { error: 'READONLY' } },
  {
    rule: 'extends the lock of an expired lease on an admitted master',
    before: { ...DUE, ...guard(ADMITTED) },
    call: extend({ isLeaseValid: false }, PROOF),
    reply: 1,
    after: { ...RENEWED, ...guard(ADMITTED) },
  },
  { rule: 'reports a lost lock on an admitted master', before: guard(ADMITTED), call: extend({}, PROOF), reply: 0 },
  {
    rule: 'extends the lock of a valid lease on a master that is not admitted',
    before: DUE,
    call: extend({}, PROOF),
    reply: 1,
    after: RENEWED,
  },
  {
    rule: 'abstains for an expired lease on a master that is not admitted',
    before: DUE,
    call: extend({ isLeaseValid: false }, PROOF),
    reply: ['not-admitted'],
  },
  {
    rule: 'reports no lost lock on a master that is not admitted',
    before: guard({ [FIELD]: '' }),
    call: extend({}, PROOF),
    reply: ['not-admitted'],
  },
  {
    rule: 'fails if the master is admitted with another proof',
    before: { ...DUE, ...guard(NOTED) },
    call: extend({}, PROOF),
    reply: { error: 'OUTDATED' },
  },
  {
    rule: "fails for a placeholder proof if the master is admitted for the caller's prefix",
    before: { ...DUE, ...guard(ADMITTED) },
    call: extend({}, placeholderProof({ id: 'membership02', prefixScopedId: MEMBERSHIP })),
    reply: { error: 'OUTDATED' },
  },
];
