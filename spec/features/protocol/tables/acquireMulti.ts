import { holderIdOf } from '../../../../lib/protocol/token';
import type { QueueEntry } from '../../../../lib/protocol/waitQueue';
import { RESERVATION_MS, RESERVED_PREFIX } from '../../../../lib/protocol/constants';
import type { ScriptCall } from '../calls';
import {
  FOREVER,
  holderIdSum,
  list,
  LONGER,
  OTHER_LIBRARY,
  OURS,
  OWNER,
  PREVIOUS,
  READER_A,
  READER_B,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { acquire, by } from '../fixtures/requests';
import { FIRST, LATER, notice, POLLING, reservedFor, US, type Waiter, waiting } from '../fixtures/waiters';
import type { Keys, Row } from '../Row';
import { grantRows } from './grantRows';

const RESERVE_MS = 700;
const THEIR_ID = holderIdOf(THEIRS);
const OUR_RESERVATION = text(RESERVED_PREFIX + US.id, RESERVE_MS);
const GRANTED: Keys = { a: text(OURS), b: text(OURS), c: text(OURS) };
const TWO_READERS = list([READER_A, TTL], [READER_B, TTL]);

const ATTEMPT = acquire({ keys: ['a', 'b', 'c'] });
const wait = (entry: Partial<QueueEntry> = {}, waiter: Waiter = US): ScriptCall =>
  acquire({ keys: ['a', 'b', 'c'], ...by(waiter, entry) });

/** The reply to the first waiter if another client holds only `b`. */
const B_IS_TAKEN = ['taken', TTL, 0, THEIR_ID, OWNER, `,${THEIR_ID},`];

export const ACQUIRE_MULTI_ROWS: readonly Row[] = [
  ...grantRows(['a', 'b', 'c'], OURS, US),
  {
    rule: 'grants no key if one is held',
    before: { b: text(THEIRS) },
    call: ATTEMPT,
    reply: ['taken', TTL, -1, THEIR_ID, OWNER, `,${THEIR_ID},`],
  },
  {
    rule: 'refuses a retry if only some keys have its token',
    before: { a: text(OURS) },
    call: ATTEMPT,
    reply: ['taken', TTL, -1, holderIdOf(OURS), OWNER, `${holderIdOf(OURS)},,`],
  },
  {
    rule: 'names the holder of the first held key, and the time until the last key expires',
    before: { a: text(THEIRS), b: text(PREVIOUS, LONGER), ...reservedFor(FIRST, 'c') },
    call: ATTEMPT,
    reply: ['taken', LONGER, -1, THEIR_ID, OWNER, `${THEIR_ID},${holderIdOf(PREVIOUS)},${RESERVED_PREFIX}`],
  },
  {
    rule: 'reports that one of the keys never expires',
    before: { a: text(THEIRS, FOREVER), b: text(THEIRS) },
    call: ATTEMPT,
    reply: ['taken', -1, -1, THEIR_ID, OWNER, `${THEIR_ID},${THEIR_ID},`],
  },
  {
    rule: 'queues the caller only for the first held key, and reports when that one expires',
    before: { b: text(THEIRS), c: text(THEIRS, LONGER) },
    call: wait(),
    reply: ['taken', TTL, 0, THEIR_ID, OWNER, `,${THEIR_ID},${THEIR_ID}`],
    after: { b: text(THEIRS), c: text(THEIRS, LONGER), ...waiting([US], 'b') },
  },
  {
    rule: 'tells a caller that polls when the last key expires',
    before: { b: text(THEIRS), c: text(THEIRS, LONGER), ...waiting([POLLING], 'b') },
    call: wait({}, POLLING),
    reply: ['taken', LONGER, -1, THEIR_ID, OWNER, `,${THEIR_ID},${THEIR_ID}`],
  },
  {
    rule: 'gives no position while another library holds the awaited key',
    before: { b: OTHER_LIBRARY, c: text(THEIRS, LONGER), ...waiting([US], 'b') },
    call: wait(),
    reply: ['taken', LONGER, -1, '01234567', '', `,01234567,${THEIR_ID}`],
  },
  {
    rule: 'prefers to wait for a key without readers, so that it blocks no new readers',
    before: { a: TWO_READERS, b: text(THEIRS) },
    call: wait(),
    reply: ['taken', TTL, 0, THEIR_ID, OWNER, `2 ${holderIdSum(READER_A, READER_B)},${THEIR_ID},`],
    after: { a: TWO_READERS, b: text(THEIRS), ...waiting([US], 'b') },
  },
  {
    rule: 'describes the first key if readers have all the held ones',
    before: { a: TWO_READERS, b: text(READER_B) },
    call: ATTEMPT,
    reply: [
      'taken',
      TTL,
      -1,
      holderIdOf(READER_A),
      '',
      `2 ${holderIdSum(READER_A, READER_B)},${holderIdOf(READER_B)},`,
    ],
  },
  {
    rule: 'reserves only the free keys that come before the awaited one',
    before: { b: text(THEIRS) },
    call: wait({ reserveMs: RESERVE_MS }),
    reply: B_IS_TAKEN,
    after: { a: OUR_RESERVATION, b: text(THEIRS), ...waiting([US], 'b') },
  },
  {
    rule: 'also reserves keys while the awaited one is reserved for another waiter',
    before: reservedFor(FIRST, 'b'),
    call: wait({ reserveMs: RESERVE_MS }),
    reply: ['taken', RESERVATION_MS, 0, '', '', `,${RESERVED_PREFIX},`],
    after: { a: OUR_RESERVATION, ...reservedFor(FIRST, 'b'), ...waiting([US], 'b') },
  },
  {
    rule: 'gives its reservations up while it waits for a slow holder',
    before: { a: OUR_RESERVATION, b: text(THEIRS) },
    call: wait({ reserveMs: RESERVE_MS, slowHolderId: THEIR_ID }),
    reply: B_IS_TAKEN,
    after: { b: text(THEIRS), ...waiting([US], 'b') },
  },
  {
    rule: 'passes a key that it cannot use yet to the next waiter',
    before: { ...reservedFor(US, 'a'), ...waiting([LATER], 'a'), b: text(THEIRS) },
    call: wait(),
    reply: B_IS_TAKEN,
    after: { ...reservedFor(LATER, 'a'), b: text(THEIRS), ...waiting([US], 'b') },
    messages: [notice(LATER, 'a')],
  },
  {
    rule: 'yields to an earlier waiter for any of its free keys',
    before: waiting([FIRST], 'b'),
    call: wait(),
    reply: ['taken', RESERVATION_MS, 0, '', '', ',,'],
    after: { ...reservedFor(FIRST, 'b'), ...waiting([US], 'b') },
    messages: [notice(FIRST, 'b')],
  },
  {
    rule: 'lets a call yield only once',
    before: waiting([FIRST], 'b'),
    call: wait({ hasYielded: true }),
    reply: 3,
    after: { ...GRANTED, ...waiting([FIRST], 'b') },
  },
  {
    rule: 'does not yield if one of the keys is reserved for the caller',
    before: { a: OUR_RESERVATION, ...waiting([FIRST], 'b') },
    call: wait(),
    reply: 3,
    after: { ...GRANTED, ...waiting([FIRST], 'b') },
  },
];
