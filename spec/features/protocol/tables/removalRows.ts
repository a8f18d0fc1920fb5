import {
  LONG_QUEUE_LENGTH,
  QUEUE_PREFIX,
  SHORT_KEEPALIVE_MS,
  TOMBSTONE_WINDOW_MS,
} from '../../../../lib/protocol/constants';
import type { ScriptCall } from '../calls';
import { ADMITTED, guard, PROOF, tombstone } from '../fixtures/guard';
import {
  DATA,
  type Holder,
  list,
  LONGER,
  OUR_READER,
  OURS,
  READER_A,
  READER_B,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { indexed } from '../fixtures/readerIndex';
import {
  aheadOf,
  DEPARTED,
  FIRST,
  keepalive,
  LATER,
  notice,
  queue,
  reservedFor,
  runnerUpNotice,
  SECOND,
  waiting,
} from '../fixtures/waiters';
import type { Row } from '../Row';
import { NOW_MS } from '../stoppedClock';
import { admissionRows } from './admissionRows';

/** The rules that a release and the deletion of an orphaned lock share. */
export function removalRows(remove: (keys: readonly string[], token: string) => ScriptCall): readonly Row[] {
  const [call, readerCall] = [remove(['key'], OURS), remove(['key'], OUR_READER)];
  const key = text(OURS);
  const shared: readonly Holder[] = [
    [READER_A, TTL],
    [OUR_READER, LONGER],
    [READER_B, SHORTER],
  ];
  const otherReaders = list([READER_A, TTL], [READER_B, SHORTER]);
  const copying = NOW_MS + 1;
  return [
    {
      rule: 'deletes only the keys that have the token, and counts them',
      before: { a: key, b: text(THEIRS), c: DATA, e: key },
      call: remove(['a', 'b', 'c', 'd', 'e'], OURS),
      reply: 2,
      after: { b: text(THEIRS), c: DATA },
    },
    {
      rule: 'leaves another exclusive token of the key, with its own expiry',
      before: { key: list([OURS, LONGER], [THEIRS, SHORTER]) },
      call,
      reply: 1,
      after: { key: text(THEIRS, SHORTER) },
    },
    {
      rule: 'leaves the other readers, and notifies nobody while they hold the key',
      before: { key: list(...shared), ...waiting([FIRST]) },
      call: readerCall,
      reply: 1,
      after: { key: otherReaders, ...waiting([FIRST]) },
    },
    {
      rule: 'removes a reader on a full master',
      before: { key: list(...shared) },
      server: 'full',
      call: readerCall,
      reply: 1,
      after: { key: otherReaders },
    },
    {
      rule: "cancels an indexed reader's entry, and lets the keys expire with the last other reader",
      before: indexed(shared),
      call: readerCall,
      reply: 1,
      after: indexed(shared, { cancelled: OUR_READER }),
    },
    {
      rule: 'deletes the index with the last live reader',
      before: indexed([
        [READER_A, 0],
        [OUR_READER, TTL],
      ]),
      call: readerCall,
      reply: 1,
      after: {},
    },
    {
      rule: 'fails if the master rejects the deletion',
      before: { key },
      server: 'replica',
      call,
      reply: { error: 'READONLY' },
    },
    {
      rule: 'reserves the key for the first waiter, and tells the second that it is the runner-up',
      before: { key, ...waiting([FIRST, SECOND, LATER]) },
      call,
      reply: 1,
      after: { ...reservedFor(FIRST), ...waiting([SECOND, LATER]) },
      messages: [notice(FIRST), runnerUpNotice(SECOND)],
    },
    {
      rule: 'notifies only the first waiter if the second will retry soon anyway',
      before: { key, ...waiting([FIRST, SECOND]), ...keepalive(SECOND, 'key', SHORT_KEEPALIVE_MS) },
      call,
      reply: 1,
      after: { ...reservedFor(FIRST), ...queue([SECOND]), ...keepalive(SECOND, 'key', SHORT_KEEPALIVE_MS) },
      messages: [notice(FIRST)],
    },
    {
      rule: 'skips waiters that have departed, even if a client subscribes to a pattern',
      before: { key, ...queue([...aheadOf(DEPARTED, LONG_QUEUE_LENGTH), FIRST]), ...keepalive(FIRST) },
      call,
      reply: 1,
      after: reservedFor(FIRST),
      messages: [notice(FIRST)],
    },
    {
      rule: 'reserves nothing if all waiters have departed',
      before: { key, ...queue([DEPARTED]) },
      call,
      reply: 1,
      after: {},
    },
    {
      rule: 'does not empty the queue if PUBLISH is denied',
      before: { key, ...queue([FIRST, SECOND]) },
      acl: '-publish',
      call,
      reply: 1,
      after: queue([SECOND]),
    },
    {
      rule: 'leaves the queues alone if it has removed nothing',
      before: { a: text(THEIRS), ...waiting([FIRST], 'a'), ...waiting([FIRST], 'b') },
      call: remove(['a', 'b'], OURS),
      reply: 0,
    },
    {
      rule: "deletes the lock if the queue's key holds other data",
      before: { key, [`${QUEUE_PREFIX}key`]: DATA },
      call,
      reply: 1,
      after: { [`${QUEUE_PREFIX}key`]: DATA },
    },
    {
      rule: 'leaves a tombstone on each key during a copy, even if the lock has not arrived yet',
      before: { a: key, ...guard({ ...ADMITTED, copying }) },
      call: { ...remove(['a', 'b'], OURS), proof: PROOF },
      reply: 1,
      after: {
        ...guard({ ...ADMITTED, copying, noted: copying + TOMBSTONE_WINDOW_MS }),
        ...tombstone('a', OURS, TOMBSTONE_WINDOW_MS + 1),
        ...tombstone('b', OURS, TOMBSTONE_WINDOW_MS + 1),
      },
    },
    {
      rule: 'stops writing tombstones when the copying process has been silent for too long',
      before: { key, ...guard({ ...ADMITTED, copying: NOW_MS }) },
      call: { ...call, proof: PROOF },
      reply: 1,
      after: guard({ ...ADMITTED, copying: '' }),
    },
    ...admissionRows({ before: { key }, call, reply: 1, after: {} }),
  ];
}
