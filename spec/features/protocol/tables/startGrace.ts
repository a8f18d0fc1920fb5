import { GRACE_MS } from '../../../../lib/protocol/constants';
import { defineScript } from '../../../../lib/protocol/Script';
import { startGraceCall } from '../calls';
import { guard } from '../fixtures/guard';
import type { Row } from '../Row';
import { NOW_MS } from '../stoppedClock';

const YOUNG_FOR_MS = 60_000;

/** A row cannot choose the run id, the uptime or the history of the real server, so it replaces the reply to INFO. */
function reporting(fields: Readonly<Record<string, string | number>>): Pick<Row, 'adapt'> {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  const info = JSON.stringify(`# Section\r\nother_run_id:other\r\n${lines.join('')}`);
  return { adapt: ({ source }) => defineScript(source.replace(/redis\.pcall\('info', ?section\)/, info)) };
}

const NEVER_PROMOTED = { master_replid2: '000', second_repl_offset: -1 };
const YOUNG = reporting({ run_id: 'run', uptime_in_seconds: 59, ...NEVER_PROMOTED });
const OLD = reporting({ run_id: 'run', uptime_in_seconds: 60, ...NEVER_PROMOTED });
const PROMOTED = reporting({ run_id: 'run', uptime_in_seconds: 60, master_replid2: '2nd', second_repl_offset: 1 });

const call = startGraceCall('', YOUNG_FOR_MS);
const period = (graceServer: string, leftMs = GRACE_MS) => ({ graceServer, graceEnd: NOW_MS + leftMs });
const STARTED = { reply: ['run', GRACE_MS], after: guard(period('run')) };

export const START_GRACE_ROWS: readonly Row[] = [
  { rule: 'starts the period on a server that has just been started', ...YOUNG, call, ...STARTED },
  { rule: 'starts none on an older server', ...OLD, call, reply: ['run', 0] },
  {
    rule: 'starts none on an older server for a caller that knew another',
    ...OLD,
    call: startGraceCall('previous', YOUNG_FOR_MS),
    reply: ['run', 0],
  },
  { rule: 'starts none if the uptime is unknown', ...reporting({ run_id: 'run' }), call, reply: ['run', 0] },
  {
    rule: 'starts the period again for each promotion, however old the server is',
    ...PROMOTED,
    before: guard(period('run1st', -1)),
    call,
    reply: ['run2nd', GRACE_MS],
    after: guard(period('run2nd')),
  },
  {
    rule: "replaces the period of the server's previous run, and keeps the other fields",
    ...YOUNG,
    before: guard({ format: '2', highest: 7, ...period('previous', 300) }),
    call,
    reply: ['run', GRACE_MS],
    after: guard({ format: '2', highest: 7, ...period('run') }),
  },
  { rule: 'joins a period without prolonging it', ...YOUNG, before: guard(period('run', 1)), call, reply: ['run', 1] },
  { rule: 'starts no second period', ...YOUNG, before: guard(period('run', -1)), call, reply: ['run', 0] },
  {
    rule: 'ignores an end that is too far away',
    ...YOUNG,
    before: guard(period('run', GRACE_MS + 1)),
    call,
    reply: ['run', 0],
  },
  {
    rule: 'starts none for a caller that returns to its server after a flush',
    ...YOUNG,
    call: startGraceCall('run', YOUNG_FOR_MS),
    reply: ['run', 0],
  },
  {
    rule: 'does not change a record in a newer format',
    ...YOUNG,
    before: guard({ format: '3' }),
    call,
    reply: ['run', 0],
  },
  { rule: 'starts the period on a full server', ...YOUNG, server: 'full', call, ...STARTED },
  { rule: 'starts the period without HDEL', ...YOUNG, acl: '-hdel', call, ...STARTED },
  { rule: 'lets a new process use a server that rejects writes', ...YOUNG, acl: '-hset', call, reply: ['run', 0] },
  {
    rule: 'makes a process that may hold locks come again if the server rejects writes',
    ...YOUNG,
    acl: '-hset',
    call: startGraceCall('previous', YOUNG_FOR_MS),
    reply: { error: 'NOPERM' },
  },
  { rule: 'starts none without INFO', acl: '-info', call, reply: ['', 0] },
  {
    rule: 'joins the period of another process without INFO',
    acl: '-info',
    before: guard(period('run', 300)),
    call,
    reply: ['', 300],
  },
];
