import { type ScriptCall, writeFencingTokenCall } from '../calls';
import { ADMITTED, guard, PROOF } from '../fixtures/guard';
import { DATA, list, OURS, text, THEIRS, TTL } from '../fixtures/locks';
import type { Keys, Row } from '../Row';

const HELD: Keys = { a: text(OURS), b: text(OURS) };
const write = (fencingToken: number): ScriptCall => writeFencingTokenCall(['a', 'b'], OURS, fencingToken);

export const WRITE_FENCING_TOKEN_ROWS: readonly Row[] = [
  {
    rule: 'raises the fencing counter',
    before: { ...HELD, ...guard({ ...ADMITTED, highest: 9 }) },
    call: { ...write(10), proof: PROOF },
    reply: ['accepted'],
    after: { ...HELD, ...guard({ ...ADMITTED, highest: 10 }) },
  },
  {
    rule: 'never lowers the fencing counter',
    before: { ...HELD, ...guard({ highest: 10 }) },
    call: write(9),
    reply: ['accepted'],
  },
  {
    rule: 'stores every digit of a token, however far it is ahead of the clock',
    before: HELD,
    call: write(Number.MAX_SAFE_INTEGER),
    reply: ['accepted'],
    after: { ...HELD, ...guard({ highest: Number.MAX_SAFE_INTEGER }) },
  },
  {
    rule: 'accepts a lock that shares its key with another exclusive token',
    before: { ...HELD, b: list([THEIRS, TTL], [OURS, TTL]), ...guard({ highest: 10 }) },
    call: write(10),
    reply: ['accepted'],
  },
  { rule: 'stores nothing if a key has expired', before: { b: text(OURS) }, call: write(10), reply: ['gone'] },
  {
    rule: 'stores nothing if another client has a key',
    before: { ...HELD, b: text(THEIRS) },
    call: write(10),
    reply: ['gone'],
  },
  {
    rule: 'stores nothing if a key holds another Redis type',
    before: { ...HELD, b: DATA },
    call: write(10),
    reply: ['gone'],
  },
  {
    rule: 'stores nothing on a master that is not admitted',
    before: HELD,
    call: { ...write(10), proof: PROOF },
    reply: ['not-admitted'],
  },
];
