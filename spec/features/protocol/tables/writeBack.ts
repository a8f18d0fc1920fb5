import { GRACE_MS } from '../../../../lib/protocol/constants';
import { writeBackCall } from '../calls';
import { guard } from '../fixtures/guard';
import {
  DATA,
  FOREVER,
  holderIdSum,
  list,
  LONGER,
  OTHER_LIBRARY,
  OUR_READER,
  OURS,
  READER_A,
  READER_B,
  readers,
  revocation,
  SHORTER,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { ALMOST_LONG, indexed } from '../fixtures/readerIndex';
import { FIRST, keepalive, reservedFor } from '../fixtures/waiters';
import type { Keys, Row } from '../Row';
import { NOW_MS } from '../stoppedClock';

const earlier = (token: string): string => token.replace('2026-01-01T00:00:00Z', '2025-12-31T23:59:59Z');
const later = (token: string): string => token.replace('00:00:00Z', '00:00:01Z');

const endingIn = (ms: number): Keys => guard({ graceEnd: NOW_MS + ms });
const call = writeBackCall({ key: 'key', token: OURS, ttlMs: TTL });

/** A row for a call in the last millisecond of the grace period. */
function row(rule: string, before: Keys, after = before, token = OURS): Row {
  const period = endingIn(1);
  const call = writeBackCall({ key: 'key', token, ttlMs: TTL });
  return { rule, before: { ...period, ...before }, call, reply: 1, after: { ...period, ...after } };
}

export const WRITE_BACK_ROWS: readonly Row[] = [
  {
    rule: 'writes each key with its own token and TTL, and goes on after one that it must leave alone',
    before: { ...endingIn(GRACE_MS), b: DATA },
    call: writeBackCall(
      { key: 'a', token: OURS, ttlMs: TTL },
      { key: 'b', token: OURS, ttlMs: TTL },
      { key: 'c', token: THEIRS, ttlMs: SHORTER },
    ),
    reply: 1,
    after: { ...endingIn(GRACE_MS), a: text(OURS), b: DATA, c: text(THEIRS, SHORTER) },
  },
  { rule: 'writes nothing without a grace period', call, reply: 0 },
  { rule: 'writes nothing once the period is over', before: endingIn(0), call, reply: 0 },
  { rule: 'writes nothing long after the period', before: endingIn(-LONGER), call, reply: 0 },
  { rule: 'writes nothing if the end of the period is too far away', before: endingIn(GRACE_MS + 1), call, reply: 0 },
  row('replaces a reservation', reservedFor(FIRST), { key: text(OURS), ...keepalive(FIRST) }),
  row('prolongs a lock that the server has kept', { key: text(OURS, SHORTER) }, { key: text(OURS) }),
  row('does not shorten a lock that has been extended since', { key: text(OURS, LONGER) }),
  row('replaces an earlier holder', { key: text(earlier(THEIRS), LONGER) }, { key: text(OURS) }),
  row(
    'replaces earlier readers',
    { key: list([earlier(READER_A), TTL], [earlier(READER_B), TTL]) },
    { key: text(OURS) },
  ),
  row('leaves the key to a later holder', { key: text(later(THEIRS)) }),
  row('leaves the key to a later reader', { key: list([later(READER_A), TTL], [earlier(READER_B), TTL]) }),
  row('keeps a reader from a later writer', { key: text(later(THEIRS)) }, undefined, OUR_READER),
  row('ignores a later holder that has expired', { key: list([later(THEIRS), 0], [OURS, 1]) }, { key: text(OURS) }),
  row(
    'adds its token beside a holder of the same second',
    { key: text(THEIRS, LONGER) },
    { key: list([THEIRS, LONGER], [OURS, TTL]) },
  ),
  row(
    'replaces an earlier writer with a reader, and keeps the other readers, whenever they came',
    { key: list([earlier(READER_A), TTL], [earlier(THEIRS), LONGER], [later(READER_B), TTL]) },
    { key: list([earlier(READER_A), TTL], [later(READER_B), TTL], [OUR_READER, TTL]) },
    OUR_READER,
  ),
  row(
    'adds a reader to an index',
    indexed(readers(2)),
    indexed(readers(2), { appended: [OUR_READER, TTL], fields: { name: holderIdSum(OUR_READER) } }),
    OUR_READER,
  ),
  row(
    'builds no index for a long list with an exclusive token',
    { key: list(...ALMOST_LONG) },
    { key: list(...ALMOST_LONG, [OURS, TTL]) },
  ),
  row('does not revive a lock that was released by force', revocation('key', OURS)),
  row("leaves another library's lock alone", { key: OTHER_LIBRARY }),
  row('leaves a key alone that never expires', { key: text(earlier(THEIRS), FOREVER) }),
];
