import { verifyCall } from '../calls';
import { PROOF } from '../fixtures/guard';
import { DATA, list, OUR_READER, OURS, PREVIOUS, READER_A, readers, text, THEIRS, TTL } from '../fixtures/locks';
import { indexed } from '../fixtures/readerIndex';
import type { Row } from '../Row';
import { admissionRows } from './admissionRows';

const call = verifyCall(['key'], OURS, []);
const BOTH = verifyCall(['a', 'b'], OURS, []);
const READ = verifyCall(['key'], OUR_READER, []);

export const VERIFY_ROWS: readonly Row[] = [
  { rule: 'confirms a lock that every key has', before: { a: text(OURS), b: text(OURS) }, call: BOTH, reply: 1 },
  { rule: 'reports a loss if the first key lacks the lock', before: { b: text(OURS) }, call: BOTH, reply: 0 },
  {
    rule: 'reports a loss if another client has the last key',
    before: { a: text(OURS), b: text(THEIRS) },
    call: BOTH,
    reply: 0,
  },
  { rule: 'reports a loss if the key holds another Redis type', before: { key: DATA }, call, reply: 0 },
  { rule: 'reports no loss if it cannot read the key', acl: '-get', call, reply: { error: 'NOPERM' } },
  {
    rule: 'accepts a previous token of an adopted lock',
    before: { key: text(PREVIOUS) },
    call: verifyCall(['key'], OURS, [PREVIOUS]),
    reply: 1,
  },
  {
    rule: 'abstains if a key has another exclusive token too',
    before: { a: list([THEIRS, 1], [OURS, TTL]), b: text(OURS) },
    call: BOTH,
    reply: ['unclear'],
  },
  {
    rule: 'abstains for a writer beside a reader',
    before: { key: list([READER_A, TTL], [OURS, TTL]) },
    call,
    reply: ['unclear'],
  },
  {
    rule: 'confirms a reader until it expires',
    before: { key: list([READER_A, TTL], [OUR_READER, 1]) },
    call: READ,
    reply: 1,
  },
  {
    rule: 'reports the loss of an expired reader',
    before: { key: list([READER_A, TTL], [OUR_READER, 0]) },
    call: READ,
    reply: 0,
  },
  {
    rule: 'reports the loss of a reader that the list lacks',
    before: { key: list(...readers(2)) },
    call: READ,
    reply: 0,
  },
  {
    rule: 'reports the loss of an indexed reader whose entry was cancelled',
    before: indexed(
      [
        [READER_A, TTL],
        [OUR_READER, TTL],
      ],
      { cancelled: OUR_READER },
    ),
    call: READ,
    reply: 0,
  },
  {
    rule: 'confirms a lock on a master that is not admitted',
    before: { key: text(OURS) },
    call: { ...call, proof: PROOF },
    reply: 1,
  },
  ...admissionRows({ call, reply: 0 }),
];
