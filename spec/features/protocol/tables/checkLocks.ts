import { checkLocksCall } from '../calls';
import {
  DATA,
  list,
  OTHER_LIBRARY,
  OUR_READER,
  OURS,
  READER_A,
  revocation,
  shortening,
  text,
  THEIRS,
  TTL,
} from '../fixtures/locks';
import { FIRST, reservedFor } from '../fixtures/waiters';
import type { Keys, Row } from '../Row';

const EARLIER = THEIRS.replace('2026-01-01T00:00:00Z', '2025-12-31T23:59:59Z');
const LATER = THEIRS.replace('00:00:00Z', '00:00:01Z');

function row(fate: string, situation: string, before: Keys, token = OURS): Row {
  return { rule: `says ${fate} if ${situation}`, before, call: checkLocksCall({ key: 'key', token }), reply: [fate] };
}

export const CHECK_LOCKS_ROWS: readonly Row[] = [
  row('held', 'the key has the token', { key: text(OURS) }),
  row('held', 'the key has the token beside a later one', { key: list([LATER, TTL], [OURS, TTL]) }),
  row('missing', 'the key is free', {}),
  row('missing', 'the key is reserved', reservedFor(FIRST)),
  row('missing', 'the key has an earlier holder', { key: text(EARLIER) }),
  row('missing', 'a list has an earlier holder, and a later one that has expired', {
    key: list([EARLIER, TTL], [LATER, 0]),
  }),
  row('missing', 'a reader finds another reader', { key: list([READER_A, TTL]) }, OUR_READER),
  row('missing', 'another token was released by force', revocation('key', THEIRS)),
  row('revoked', 'the token was released by force', revocation('key', OURS)),
  row('revoked', 'the token was released by force, and has been copied back', {
    key: text(OURS),
    ...revocation('key', OURS),
  }),
  row('held', 'the token was shortened, and has not expired', { key: text(OURS), ...shortening('key', OURS) }),
  row('revoked', 'the token was shortened, and has expired', shortening('key', OURS)),
  row('revoked', 'the token was shortened, and the key has other data now', { key: DATA, ...shortening('key', OURS) }),
  row('missing', 'another token was shortened', shortening('key', THEIRS)),
  row('ended', 'the key has a later holder', { key: text(LATER) }),
  row('ended', 'the key has another holder of the same second', { key: text(THEIRS) }),
  row('ended', 'a list has a later holder', { key: list([LATER, 1], [EARLIER, TTL]) }),
  row('ended', 'a writer finds a reader', { key: list([READER_A, TTL]) }),
  row('ended', 'a reader finds a writer', { key: text(THEIRS) }, OUR_READER),
  row('ended', "the key has another library's lock", { key: OTHER_LIBRARY }),
  row('ended', 'the key holds another Redis type', { key: DATA }),
  {
    rule: 'answers for each key with its own token',
    before: { a: text(OURS), c: text(THEIRS) },
    call: checkLocksCall({ key: 'a', token: OURS }, { key: 'b', token: OURS }, { key: 'c', token: THEIRS }),
    reply: ['held', 'missing', 'held'],
  },
];
