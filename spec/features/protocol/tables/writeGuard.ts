import { EMPTY_ENTRY, encodeGuardState, type GuardState } from '../../../../lib/protocol/guardRecord';
import { type FencingFloor, writeGuardRecord } from '../../../../lib/protocol/guardScripts';
import { MAX_CLOCK_LEAD_MICROS } from '../../../../lib/protocol/constants';
import { captureCall, type ScriptCall } from '../calls';
import { ADMITTED, ADMITTED_STATE, FIELD, guard, MEMBERSHIP } from '../fixtures/guard';
import type { Keys, Row } from '../Row';
import { NOW_MICROS } from '../stoppedClock';

const PENDING: GuardState = { ...ADMITTED_STATE, entries: { [MEMBERSHIP]: EMPTY_ENTRY } };
const CLAIM_FIELD = `claim${FIELD}`;
const CLOCK_LIMIT = NOW_MICROS + MAX_CLOCK_LEAD_MICROS;

function write(previous: GuardState | null, state: GuardState, floor?: FencingFloor): ScriptCall {
  const stateText = previous === null ? '' : encodeGuardState(previous);
  return captureCall((run) => writeGuardRecord(run, { stateText, state: previous }, state, floor));
}

function record(state: GuardState, fields: Readonly<Record<string, string | number>> = {}): Keys {
  return guard({ format: '2', memory: encodeGuardState(state), life: state.incarnation, ...fields });
}

export const WRITE_GUARD_ROWS: readonly Row[] = [
  { rule: 'creates the guard record', call: write(null, PENDING), reply: 1, after: record(PENDING) },
  {
    rule: 'admits the master, ends the copy and restores the fencing counter in one command',
    before: record(PENDING, { [CLAIM_FIELD]: 'claim' }),
    call: write(PENDING, ADMITTED_STATE, { highest: 7, isAboveClock: false }),
    reply: 1,
    after: record(ADMITTED_STATE, { ...ADMITTED, [CLAIM_FIELD]: '', highest: 7 }),
    commands: { hmget: 1, hset: 1 },
  },
  {
    rule: 'withdraws an admission',
    before: record(ADMITTED_STATE, ADMITTED),
    call: write(ADMITTED_STATE, PENDING),
    reply: 1,
    after: record(PENDING, { [FIELD]: '', [CLAIM_FIELD]: '' }),
  },
  {
    rule: 'keeps the copy claim if the admission does not change',
    before: record(PENDING, { [CLAIM_FIELD]: 'claim' }),
    call: write(PENDING, PENDING),
    reply: 1,
  },
  {
    rule: 'writes nothing if another process has changed the state',
    before: record(ADMITTED_STATE),
    call: write(PENDING, PENDING),
    reply: 0,
  },
  {
    rule: 'writes nothing if the record has been lost since it was read',
    call: write(PENDING, ADMITTED_STATE),
    reply: 0,
  },
  {
    rule: 'does not overwrite a newer format',
    before: record(PENDING, { format: '3' }),
    call: write(PENDING, ADMITTED_STATE),
    reply: 0,
  },
  ...(
    [
      ['raises the fencing counter to that of the other masters', 9, { highest: 10, isAboveClock: false }, 10],
      ['never lowers the fencing counter', 10, { highest: 9, isAboveClock: false }, 10],
      [
        'continues ahead of the clock if fencing tokens may be forgotten',
        9,
        { highest: 10, isAboveClock: true },
        CLOCK_LIMIT,
      ],
      [
        'prefers a known token that is even further ahead',
        9,
        { highest: CLOCK_LIMIT + 1, isAboveClock: true },
        CLOCK_LIMIT + 1,
      ],
    ] as const
  ).map(([rule, stored, floor, expected]): Row => ({
    rule,
    before: record(PENDING, { highest: stored }),
    call: write(PENDING, PENDING, floor),
    reply: 1,
    after: record(PENDING, { highest: expected }),
  })),
  { rule: 'writes to a full master', server: 'full', call: write(null, PENDING), reply: 1, after: record(PENDING) },
  { rule: 'fails on a replica', server: 'replica', call: write(null, PENDING), reply: { error: 'READONLY' } },
];
