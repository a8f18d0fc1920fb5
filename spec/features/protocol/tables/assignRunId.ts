import { START_TIME_TOLERANCE_SECONDS } from '../../../../lib/protocol/constants';
import { assignRunIdCall } from '../calls';
import { guard } from '../fixtures/guard';
import type { Row } from '../Row';
import { NOW_MS } from '../stoppedClock';

const UPTIME_S = 100;
const STARTED = Math.floor(NOW_MS / 1000) - UPTIME_S;
const call = assignRunIdCall('new', UPTIME_S);
const WITHOUT_UPTIME = assignRunIdCall('new', null);

export const ASSIGN_RUN_ID_ROWS: readonly Row[] = [
  {
    rule: "stores a new id with the server's start time",
    call,
    reply: 'new',
    after: guard({ name: 'new', started: STARTED }),
  },
  ...[0, -START_TIME_TOLERANCE_SECONDS, START_TIME_TOLERANCE_SECONDS].map((offsetS): Row => ({
    rule: `keeps an id whose start time differs by ${offsetS} s`,
    before: guard({ format: '2', name: 'old', started: STARTED + offsetS }),
    call,
    reply: 'old',
  })),
  ...[-START_TIME_TOLERANCE_SECONDS - 1, START_TIME_TOLERANCE_SECONDS + 1].map((offsetS): Row => ({
    rule: `replaces an id whose start time differs by ${offsetS} s`,
    before: guard({ name: 'old', started: STARTED + offsetS }),
    call,
    reply: 'new',
    after: guard({ name: 'new', started: STARTED }),
  })),
  {
    rule: 'accepts any stored id if the uptime is unknown',
    before: guard({ name: 'old', started: STARTED }),
    call: WITHOUT_UPTIME,
    reply: 'old',
  },
  {
    rule: 'stores an undated id if the uptime is unknown',
    call: WITHOUT_UPTIME,
    reply: 'new',
    after: guard({ name: 'new', started: 0 }),
  },
  {
    rule: 'remembers an undated id that it replaces',
    before: guard({ name: 'old', started: 0 }),
    call,
    reply: 'new',
    after: guard({ name: 'new', started: STARTED, undated: 'old' }),
  },
  {
    rule: 'neither uses nor changes a record in a newer format',
    before: guard({ format: '3', name: 'old', started: STARTED }),
    call,
    reply: 'new',
  },
];
