import { MAX_READERS } from '../../../../lib/protocol/constants';
import { repairCall } from '../calls';
import {
  DATA,
  FOREVER,
  holderIdSum,
  list,
  LONGER,
  OTHER_LIBRARY,
  OUR_READER,
  OURS,
  readers,
  revocation,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { ALMOST_LONG, indexed } from '../fixtures/readerIndex';
import { FIRST, keepalive, reservedFor, SECOND, waiting } from '../fixtures/waiters';
import type { Row } from '../Row';
import { admissionRows } from './admissionRows';

const call = repairCall(['key'], OURS, TTL);
const BOTH = repairCall(['a', 'b'], OURS, TTL);

export const REPAIR_ROWS: readonly Row[] = [
  { rule: 'writes the lock to every key', call: BOTH, reply: 2, after: { a: text(OURS), b: text(OURS) } },
  {
    rule: 'replaces a reservation, whoever waits',
    before: { ...reservedFor(FIRST), ...waiting([SECOND]) },
    call,
    reply: 1,
    after: { key: text(OURS), ...keepalive(FIRST), ...waiting([SECOND]) },
  },
  {
    rule: "adds its token beside another client's, which keeps its expiry",
    before: { key: text(THEIRS, LONGER) },
    call,
    reply: 1,
    after: { key: list([THEIRS, LONGER], [OURS, TTL]) },
  },
  {
    rule: 'prolongs a lock that the master has already',
    before: { key: text(OURS, SHORTER) },
    call,
    reply: 1,
    after: { key: text(OURS) },
  },
  { rule: 'does not shorten a lock that has been extended since', before: { key: text(OURS, LONGER) }, call, reply: 1 },
  {
    rule: 'adds a reader to an index',
    before: indexed(readers(2)),
    call: repairCall(['key'], OUR_READER, TTL),
    reply: 1,
    after: indexed(readers(2), { appended: [OUR_READER, TTL], fields: { name: holderIdSum(OUR_READER) } }),
  },
  {
    rule: 'adds no exclusive token to an index, where it would pass for a reader',
    before: indexed(readers(2)),
    call,
    reply: 1,
    after: { ...indexed(readers(2)), key: list(...readers(2), [OURS, TTL]) },
  },
  {
    rule: 'builds no index for a long list with an exclusive token',
    before: { key: list(...ALMOST_LONG) },
    call,
    reply: 1,
    after: { key: list(...ALMOST_LONG, [OURS, TTL]) },
  },
  {
    rule: 'builds no index if a reader joins a long list that has an exclusive token',
    before: { key: list(...ALMOST_LONG, [THEIRS, TTL]) },
    call: repairCall(['key'], OUR_READER, TTL),
    reply: 1,
    after: { key: list(...ALMOST_LONG, [THEIRS, TTL], [OUR_READER, TTL]) },
  },
  {
    rule: 'ignores the revocation of another token',
    before: revocation('key', THEIRS),
    call,
    reply: 1,
    after: { key: text(OURS), ...revocation('key', THEIRS) },
  },
  ...(
    [
      ['was released by force', revocation('b', OURS)],
      ['holds another Redis type', { b: DATA }],
      ['is held by another library', { b: OTHER_LIBRARY }],
      ['never expires', { b: text(THEIRS, FOREVER) }],
      ['has no room for another token', { b: list(...readers(MAX_READERS)) }],
    ] as const
  ).map(([state, before]): Row => ({ rule: `writes no key if one ${state}`, before, call: BOTH, reply: 0 })),
  ...admissionRows({ call, reply: 1, after: { key: text(OURS) } }),
];
