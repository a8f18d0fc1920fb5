import { holderIdOf } from '../../../../lib/protocol/token';
import { LONG_QUEUE_LENGTH, QUEUE_PREFIX, RESERVATION_MS, RESERVED_PREFIX } from '../../../../lib/protocol/constants';
import type { ScriptCall } from '../calls';
import {
  DATA,
  FOREVER,
  holderIdSum,
  list,
  LONGER,
  OTHER_LIBRARY,
  OUR_READER,
  OURS,
  OWNER,
  READER_A,
  READER_B,
  readers,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { indexed } from '../fixtures/readerIndex';
import { acquire, by } from '../fixtures/requests';
import {
  aheadOf,
  asReader,
  DEPARTED,
  FIRST,
  forPermit,
  keepalive,
  LATER,
  notice,
  POLLING,
  queue,
  reservedFor,
  runnerUpNotice,
  SECOND,
  US,
  type Waiter,
  waiting,
} from '../fixtures/waiters';
import type { Keys, Row } from '../Row';
import { NOW_MS } from '../stoppedClock';
import { grantRows } from './grantRows';
import { ACQUIRE_GROUP_ROWS } from './groupRows';

const HELD: Keys = { key: text(THEIRS, LONGER) };
const taken = (position: number): unknown => ['taken', LONGER, position, holderIdOf(THEIRS), OWNER];
const yielded = (position: number): unknown => ['taken', RESERVATION_MS, position, '', '', ''];

const REFUSALS: readonly Row[] = [
  {
    rule: 'refuses a held key, and names its holder without the secret',
    before: HELD,
    call: acquire(),
    reply: taken(-1),
  },
  {
    rule: 'records no fencing token with a refusal',
    before: HELD,
    call: acquire({ fencingToken: 1 }),
    reply: taken(-1),
  },
  {
    rule: 'reports a held key on a full master, and not the lack of memory',
    before: HELD,
    server: 'full',
    call: acquire(),
    reply: taken(-1),
  },
  {
    rule: 'reports a key that never expires',
    before: { key: text(THEIRS, FOREVER) },
    call: acquire(),
    reply: ['taken', -1, -1, holderIdOf(THEIRS), OWNER],
  },
  {
    rule: 'refuses a key that is reserved for another waiter',
    before: reservedFor(FIRST),
    call: acquire(by(US)),
    reply: ['taken', RESERVATION_MS, 0, '', '', RESERVED_PREFIX],
    after: { ...reservedFor(FIRST), ...waiting([US]) },
  },
  {
    rule: 'refuses a reserved key to a caller that does not wait',
    before: reservedFor(FIRST),
    call: acquire(),
    reply: ['taken', RESERVATION_MS, -1, '', '', RESERVED_PREFIX],
  },
  {
    rule: 'refuses a key that readers share, with a fingerprint of the live ones',
    before: { key: list([READER_A, TTL], [OUR_READER, 0], [READER_B, LONGER]) },
    call: acquire(),
    reply: ['taken', LONGER, -1, '', '', `2 ${holderIdSum(READER_A, READER_B)}`],
  },
  {
    rule: 'takes the fingerprint of indexed readers from their index',
    before: indexed(readers(3), { fields: { name: 77 } }),
    call: acquire(),
    reply: ['taken', LONGER, -1, '', '', '3 77'],
  },
  {
    rule: "refuses a key with several exclusive tokens, even if one is the caller's",
    before: { key: list([THEIRS, TTL], [OURS, TTL]) },
    call: acquire(),
    reply: ['taken', TTL, -1, '', '', `?${holderIdOf(THEIRS)}`],
  },
  {
    rule: 'gives no position while another library holds the lock, because its release may notify nobody',
    before: { key: OTHER_LIBRARY },
    call: acquire(by(US)),
    reply: ['taken', TTL, -1, '01234567', '', '?01234567'],
    after: { key: OTHER_LIBRARY, ...waiting([US]) },
  },
];

const MANY_DEPARTED = aheadOf(DEPARTED, LONG_QUEUE_LENGTH);
const MANY_LIVE = aheadOf(FIRST, LONG_QUEUE_LENGTH);

const QUEUEING: readonly Row[] = [
  {
    rule: 'queues a caller that is willing to wait',
    before: HELD,
    call: acquire(by(US)),
    reply: taken(0),
    after: { ...HELD, ...waiting([US]) },
  },
  {
    rule: 'orders the queue by how long each waiter has waited',
    before: { ...HELD, ...waiting([FIRST, LATER]) },
    call: acquire(by(US)),
    reply: taken(1),
    after: { ...HELD, ...waiting([FIRST, US, LATER]) },
  },
  {
    rule: 'keeps the position of a waiter that retries, and renews the queue and its keepalive',
    before: { ...HELD, ...queue([US, LATER], 'key', 1), ...keepalive(US, 'key', 1) },
    call: acquire(by(US)),
    reply: taken(0),
    after: { ...HELD, ...queue([US, LATER]), ...keepalive(US) },
  },
  {
    rule: 'keeps the queue for the longest time that a waiter has asked for',
    before: { ...HELD, ...queue([FIRST], 'key', LONGER) },
    call: acquire(by(US)),
    reply: taken(1),
    after: { ...HELD, ...queue([FIRST, US], 'key', LONGER), ...keepalive(US) },
  },
  {
    rule: 'gives no position to a waiter that is not subscribed',
    before: HELD,
    call: acquire(by(POLLING)),
    reply: taken(-1),
    after: { ...HELD, ...waiting([POLLING]) },
  },
  {
    rule: 'assumes that a waiter is subscribed if PUBSUB is denied',
    before: HELD,
    acl: '-pubsub',
    call: acquire(by(DEPARTED)),
    reply: taken(0),
    after: { ...HELD, ...waiting([DEPARTED]) },
  },
  ...['TIME', 'PEXPIRE', 'ZADD'].map((command): Row => ({
    rule: `creates no queue if ${command} is denied`,
    before: HELD,
    acl: `-${command}`,
    call: acquire(by(US)),
    reply: taken(-1),
  })),
  ...['ZRANK', 'ZPOPMIN', 'PUBLISH'].map((command): Row => ({
    rule: `tells the first waiter to poll if ${command} is denied`,
    before: HELD,
    acl: `-${command}`,
    call: acquire(by(US)),
    reply: taken(-1),
    after: { ...HELD, ...waiting([US]) },
  })),
  {
    rule: 'does not test the permissions of a newcomer that is not first in line',
    before: { ...HELD, ...waiting([FIRST]) },
    acl: '-publish',
    call: acquire(by(US)),
    reply: taken(1),
    after: { ...HELD, ...waiting([FIRST, US]) },
  },
  {
    rule: 'tests the permissions of any waiter that retries',
    before: { ...HELD, ...waiting([FIRST, US]) },
    acl: '-publish',
    call: acquire(by(US)),
    reply: taken(-1),
  },
  {
    rule: "tells the caller to poll if the queue's key is denied",
    before: HELD,
    acl: 'resetkeys ~key',
    call: acquire(by(US)),
    reply: taken(-1),
  },
  {
    rule: "tells the caller to poll if the queue's key holds other data",
    before: { ...HELD, [`${QUEUE_PREFIX}key`]: DATA },
    call: acquire(by(US)),
    reply: taken(-1),
  },
  {
    rule: 'keeps a predecessor that is not subscribed in a short queue',
    before: { ...HELD, ...waiting([POLLING]) },
    call: acquire(by(US)),
    reply: taken(1),
    after: { ...HELD, ...waiting([POLLING, US]) },
  },
  {
    rule: 'removes a departed predecessor from a long queue, which therefore stays bounded',
    before: { ...HELD, ...queue(MANY_DEPARTED) },
    call: acquire(by(POLLING)),
    reply: taken(-1),
    after: { ...HELD, ...queue([...MANY_DEPARTED.slice(0, -1), POLLING]), ...keepalive(POLLING) },
  },
  {
    rule: 'keeps a subscribed predecessor in a long queue',
    before: { ...HELD, ...queue(MANY_LIVE) },
    call: acquire(by(US)),
    reply: taken(LONG_QUEUE_LENGTH),
    after: { ...HELD, ...queue([...MANY_LIVE, US]), ...keepalive(US) },
  },
  ...(
    [
      [0.125, 0.125],
      [300, 300],
      [-700, 300],
      [5_200, 200],
      [-90_300, -300],
    ] as const
  ).map(([errorMs, remainingErrorMs]): Row => ({
    rule: `moves a ticket by whole seconds towards the start of the wait, if it is off by ${errorMs} ms`,
    before: HELD,
    call: acquire(by(US, { ticketMs: NOW_MS - US.waitedMs + errorMs })),
    reply: taken(0),
    after: { ...HELD, ...waiting([{ ...US, waitedMs: US.waitedMs - remainingErrorMs }]) },
  })),
];

const READ: Keys = { key: text(READER_A, LONGER) };
const WAITING_READER = asReader(SECOND);
const takenByReader = (position: number): unknown => ['taken', LONGER, position, holderIdOf(READER_A), OWNER];
/** The entry that an earlier call of the caller's process has left. */
const earlierCall = (waiter: Waiter): Waiter => ({ ...waiter, waitedMs: FIRST.waitedMs });
const LATE_POLLER = { ...POLLING, waitedMs: US.waitedMs };

const BEHIND_READERS: readonly Row[] = [
  {
    rule: "notifies the readers that only an earlier call of the caller's process kept from sharing the key",
    before: { ...READ, ...waiting([earlierCall(US), WAITING_READER, asReader(LATER)]) },
    call: acquire(by(US)),
    reply: takenByReader(1),
    after: { ...READ, ...waiting([WAITING_READER, US, asReader(LATER)]) },
    messages: [notice(WAITING_READER)],
  },
  {
    rule: 'notifies those readers for a caller that polls too',
    before: { ...READ, ...waiting([POLLING, WAITING_READER]) },
    call: acquire(by(LATE_POLLER)),
    reply: takenByReader(-1),
    after: { ...READ, ...waiting([WAITING_READER]), ...queue([WAITING_READER, LATE_POLLER]), ...keepalive(POLLING) },
    messages: [notice(WAITING_READER)],
  },
  {
    rule: 'notifies no reader while a writer holds the key',
    before: { ...HELD, ...waiting([earlierCall(US), WAITING_READER]) },
    call: acquire(by(US)),
    reply: taken(1),
    after: { ...HELD, ...waiting([WAITING_READER, US]) },
  },
  {
    rule: 'notifies no reader behind another writer, and reads only the head of the queue to find that out',
    before: { ...READ, ...waiting([FIRST, WAITING_READER]) },
    call: acquire(by(US)),
    reply: takenByReader(2),
    after: { ...READ, ...waiting([FIRST, WAITING_READER, US]) },
    commands: { get: 1, pttl: 2, time: 1, zadd: 1, pubsub: 1, set: 2, zrank: 1, zrange: 1 },
  },
  {
    rule: 'still queues the caller behind readers if ZRANGE is denied',
    before: { ...READ, ...waiting([WAITING_READER]) },
    acl: '-zrange',
    call: acquire(by(US)),
    reply: takenByReader(1),
    after: { ...READ, ...waiting([WAITING_READER, US]) },
  },
];

/** A row in which the caller gets the free key although others are waiting for it. */
function overtakes(rule: string, before: Keys, call: ScriptCall = acquire(by(US))): Row {
  return { rule, before, call, reply: 1, after: { ...before, key: text(OURS) } };
}

const AFTER_AN_EXPIRY: readonly Row[] = [
  {
    rule: 'reserves a free key for a waiter that arrived before the caller, and notifies it',
    before: waiting([FIRST, US]),
    call: acquire(by(US)),
    reply: yielded(0),
    after: { ...reservedFor(FIRST), ...waiting([US]) },
    messages: [notice(FIRST), runnerUpNotice(US)],
  },
  {
    rule: 'queues a caller that yields behind all earlier waiters',
    before: waiting([FIRST, SECOND]),
    call: acquire(by(US)),
    reply: yielded(1),
    after: { ...reservedFor(FIRST), ...waiting([SECOND, US]) },
    messages: [notice(FIRST), runnerUpNotice(SECOND)],
  },
  {
    rule: 'yields to the first waiter behind unresponsive ones',
    before: { ...queue([FIRST, SECOND]), ...keepalive(SECOND) },
    call: acquire(by(US)),
    reply: yielded(0),
    after: { ...reservedFor(SECOND), ...waiting([US]) },
    messages: [notice(SECOND)],
  },
  {
    rule: 'makes a new waiter yield too',
    before: waiting([FIRST]),
    call: acquire(by(US, { isNew: true })),
    reply: yielded(0),
    after: { ...reservedFor(FIRST), ...waiting([US]) },
    messages: [notice(FIRST)],
  },
  {
    rule: 'queues a new waiter for a held key that has no queue yet',
    before: HELD,
    call: acquire(by(US, { isNew: true })),
    reply: taken(0),
    after: { ...HELD, ...waiting([US]) },
  },
  {
    rule: 'grants the key if it cannot notify the earlier waiter',
    before: waiting([FIRST]),
    acl: '-publish',
    call: acquire(by(US)),
    reply: 1,
    after: { key: text(OURS), ...keepalive(FIRST) },
  },
  overtakes('lets a call yield only once', waiting([FIRST]), acquire(by(US, { hasYielded: true }))),
  overtakes('grants a free key to a caller that does not wait', waiting([FIRST]), acquire()),
  overtakes('grants a free key to a caller that has waited longest, but has lost its queue entry', waiting([LATER])),
  overtakes('does not yield to waiters that are not subscribed', waiting([DEPARTED, POLLING])),
  overtakes('does not yield to a waiter whose keepalive has expired', queue([FIRST])),
  overtakes('does not yield to a waiter for a semaphore of the same name', waiting([forPermit(FIRST)])),
];

export const ACQUIRE_MUTEX_ROWS: readonly Row[] = [
  ...grantRows(['key'], OURS, US),
  {
    rule: 'restarts the TTL of a retry on a full master',
    before: { key: text(OURS, SHORTER) },
    server: 'full',
    call: acquire(),
    reply: 1,
    after: { key: text(OURS) },
  },
  {
    rule: 'restarts the TTL of a retry if PTTL is denied',
    before: { key: text(OURS, SHORTER) },
    acl: '-pttl',
    call: acquire(),
    reply: 1,
    after: { key: text(OURS) },
  },
  {
    rule: 'records no fencing token if it cannot write the lock',
    acl: '-set',
    call: acquire({ fencingToken: 1 }),
    reply: { error: 'NOPERM' },
  },
  {
    rule: 'only looks for a queue if the waiter is new and nobody else waits',
    call: acquire(by(US, { isNew: true })),
    reply: 1,
    after: { key: text(OURS) },
    commands: { get: 1, exists: 1, set: 1 },
  },
  ...REFUSALS,
  ...QUEUEING,
  ...BEHIND_READERS,
  ...AFTER_AN_EXPIRY,
  ...ACQUIRE_GROUP_ROWS,
];
