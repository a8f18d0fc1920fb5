import { QUEUE_PREFIX } from '../../../../lib/protocol/constants';
import { deleteOrphanCall } from '../calls';
import {
  DATA,
  list,
  LONGER,
  OUR_READER,
  OURS,
  READER_A,
  revocation,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { FIRST, notice, US, waiting } from '../fixtures/waiters';
import type { Row } from '../Row';
import { removalRows } from './removalRows';

export const DELETE_ORPHAN_ROWS: readonly Row[] = [
  ...removalRows(deleteOrphanCall),
  {
    rule: "leaves the queue entry of the caller's instance, which may belong to a later call",
    before: { key: text(THEIRS), ...waiting([US]) },
    call: deleteOrphanCall(['key'], OURS),
    reply: 0,
  },
  {
    rule: 'revokes a foreign token, as its release would have done',
    before: { key: text(OURS, LONGER) },
    call: deleteOrphanCall(['key'], OURS, 0, TTL),
    reply: 1,
    after: revocation('key', OURS),
  },
  {
    rule: 'shortens a kept lock where it would last too long, counts those keys, and tells the first waiter',
    before: { key: text(OURS, LONGER), b: text(OURS, SHORTER), c: text(THEIRS, LONGER), ...waiting([FIRST]) },
    call: deleteOrphanCall(['key', 'b', 'c', 'd'], OURS, TTL),
    reply: 1,
    after: { key: text(OURS, TTL), b: text(OURS, SHORTER), c: text(THEIRS, LONGER), ...waiting([FIRST]) },
    messages: [notice(FIRST)],
  },
  {
    rule: 'does not count a kept lock that ends on time, or the masters would keep passing it on to each other',
    before: { key: text(OURS, TTL), ...waiting([FIRST]) },
    call: deleteOrphanCall(['key'], OURS, TTL),
    reply: 0,
  },
  {
    rule: 'shortens a kept lock on a full master',
    before: { key: text(OURS, LONGER) },
    server: 'full',
    call: deleteOrphanCall(['key'], OURS, TTL),
    reply: 1,
    after: { key: text(OURS, TTL) },
  },
  {
    rule: "shortens a kept lock if PEXPIRE is denied, and if the queue's key holds other data",
    before: { key: text(OURS, LONGER), [`${QUEUE_PREFIX}key`]: DATA },
    acl: '-pexpire',
    call: deleteOrphanCall(['key'], OURS, TTL),
    reply: 1,
    after: { key: text(OURS, TTL), [`${QUEUE_PREFIX}key`]: DATA },
  },
  {
    rule: 'does not prolong a kept reader whose key has a longer TTL',
    before: { key: list([READER_A, LONGER], [OUR_READER, SHORTER]) },
    call: deleteOrphanCall(['key'], OUR_READER, TTL),
    reply: 0,
  },
  {
    rule: 'shortens a kept reader, and no other',
    before: { key: list([READER_A, LONGER], [OUR_READER, LONGER]) },
    call: deleteOrphanCall(['key'], OUR_READER, TTL),
    reply: 1,
    after: { key: list([READER_A, LONGER], [OUR_READER, TTL]) },
  },
];
