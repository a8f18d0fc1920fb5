import { leaveQueuesCall } from '../calls';
import { DATA, READER_A, text, THEIRS } from '../fixtures/locks';
import { asReader, LATER, notice, reservedFor, US, waiting } from '../fixtures/waiters';
import type { Row } from '../Row';

const call = leaveQueuesCall(['key'], US.id);
const WAITING_READER = asReader(LATER);

export const LEAVE_QUEUES_ROWS: readonly Row[] = [
  {
    rule: 'removes the waiter and its keepalive from each queue',
    before: { ...waiting([US], 'a'), ...waiting([US], 'b') },
    call: leaveQueuesCall(['a', 'b'], US.id),
    reply: 1,
    after: {},
  },
  {
    rule: "passes the waiter's reservation on",
    before: { ...reservedFor(US), ...waiting([LATER]) },
    call,
    reply: 1,
    after: reservedFor(LATER),
    messages: [notice(LATER)],
  },
  {
    rule: 'cancels the reservation if GETRANGE is denied',
    before: reservedFor(US),
    acl: '-getrange',
    call,
    reply: 1,
    after: {},
  },
  {
    rule: "keeps the reservation of another waiter, even if its id begins with the caller's",
    before: { ...reservedFor({ ...US, id: `${US.id}2` }), ...waiting([LATER]) },
    call,
    reply: 1,
  },
  {
    rule: 'reserves a free key for the next waiter',
    before: waiting([US, LATER]),
    call,
    reply: 1,
    after: reservedFor(LATER),
    messages: [notice(LATER)],
  },
  {
    rule: 'notifies the readers that only the departing writer kept from sharing the key',
    before: { key: text(READER_A), ...waiting([US, WAITING_READER]) },
    call,
    reply: 1,
    after: { key: text(READER_A), ...waiting([WAITING_READER]) },
    messages: [notice(WAITING_READER)],
  },
  {
    rule: 'notifies no reader while a writer holds the key',
    before: { key: text(THEIRS), ...waiting([WAITING_READER]) },
    call,
    reply: 1,
  },
  {
    rule: 'notifies nobody if a reader leaves',
    before: { key: text(READER_A), ...waiting([WAITING_READER]) },
    call: leaveQueuesCall(['key'], asReader(US).id),
    reply: 1,
  },
  { rule: 'leaves other data as it is', before: { key: DATA, ...waiting([LATER]) }, call, reply: 1 },
];
