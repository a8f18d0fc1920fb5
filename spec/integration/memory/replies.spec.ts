import fc from 'fast-check';
import type { Script } from '../../../lib/master/Script';
import { script } from '../../../lib/master/Script';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import { ACQUIRE } from '../../../lib/protocol/acquire';
import { ACQUIRE_SHARED } from '../../../lib/protocol/acquireShared';
import { EXTEND, HOLDS } from '../../../lib/protocol/extend';
import { channelOf, KEPT_MS, LEAVE } from '../../../lib/protocol/queue';
import { kindOf, placeIn } from '../../../lib/protocol/lockKind';
import { ownerIn, SECRET_LENGTH } from '../../../lib/protocol/lockValue';
import { READ_KEY, READ_LOCKS } from '../../../lib/protocol/readLocks';
import { RELEASE, TAKE_BACK } from '../../../lib/protocol/release';
import { WRITE_NUMBER } from '../../../lib/protocol/writeNumber';
import { expectSame } from '../../simulation/comparison/expectSame';
import type { Operation, Word } from '../../simulation/comparison/Operation';
import { scriptCalls, withUniqueTimes } from '../../simulation/comparison/scriptCalls';
import { key, SUBSCRIBED_WAITERS } from '../../simulation/comparison/values';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';

const SEED = 1;
const SEQUENCES = 100;
const LONGEST = 100;

/** A released key is kept for a waiter for longer than a sequence takes, in ms. */
const LONG_KEPT_MS = 300_000;

const SCRIPTS: ReadonlyMap<string, Script> = new Map([
  ['acquire', ACQUIRE],
  ['acquire shared', ACQUIRE_SHARED],
  ['extend', EXTEND],
  ['release', RELEASE],
  ['holds', HOLDS],
  ['leave', LEAVE],
  ['take back', TAKE_BACK],
  ['write number', WRITE_NUMBER],
  ['read locks', READ_LOCKS],
  ['read key', READ_KEY],
]);

/** Where the arguments have a fencing token, and how long a caller has waited. */
const NUMBERS: Readonly<Record<string, number>> = { acquire: 2, 'acquire shared': 2, 'write number': 1 };
const WAITS: Readonly<Record<string, number>> = { acquire: 4, 'acquire shared': 4, release: 2 };

interface Call {
  readonly name: string;
  readonly keys: readonly string[];
  readonly args: readonly Word[];
}

const readKey = key.map((one): Operation => ({ kind: 'script', name: 'read key', keys: [one], args: [''] }));

const sequences = fc
  .array(fc.oneof(...scriptCalls, { weight: 3, arbitrary: readKey }), { maxLength: LONGEST, size: 'max' })
  .map((operations) => withUniqueTimes(operations, LONGEST).flatMap(callIn));

/** The same call to a master that remembers. A real one refuses tokens that are far ahead of its clock. */
function callIn(operation: Operation): readonly Call[] {
  if (operation.kind !== 'script' || !SCRIPTS.has(operation.name)) return [];
  const { name, keys } = operation;
  const args = operation.args.slice(0, name === 'leave' ? undefined : -1).map((arg, at) => {
    if (arg === '') return arg;
    if (at === NUMBERS[name]) return Math.min(Number(arg), 700);
    return at === WAITS[name] ? Math.round(Number(arg) / 1e6) * 1e6 : arg;
  });
  return isPossible(name, keys, args) ? [{ name, keys, args: [...args, ''] }] : [];
}

/** Whether the library sends such a call: the kind of a token, that of the script and that of the keys go together. */
function isPossible(name: string, keys: readonly string[], args: readonly Word[]): boolean {
  if (name.startsWith('read') || name === 'leave') return true;
  const [kind = 'exclusive', ...others] = args.map(String).filter(isToken).map(kindOf);
  if (others.some((other) => other !== kind)) return false;
  if (name.startsWith('acquire') && (name === 'acquire shared') !== (kind === 'reader')) return false;
  return keys.every((one) => (placeIn(one) !== null) === (typeof kind === 'number'));
}

const isToken = (text: string): boolean => ownerIn(text.slice(SECRET_LENGTH)) !== null;

/** Leaves out the times of waits, which go on, and the order in which a server finds its keys. */
function comparable(name: string, reply: unknown): unknown {
  if (name === 'read key') {
    const [type, left, found, waiters] = reply as [string, number, readonly unknown[], readonly unknown[]];
    return [type, left, found, waiters.filter((_, at) => at % 2 === 0)];
  }
  if (name !== 'read locks') return reply;
  const [kind, cursor, found] = reply as [string, string, readonly (string | number)[]];
  const locks = found.flatMap((_, at) => (at % 3 === 0 ? [found.slice(at, at + 3)] : []));
  return [
    kind,
    cursor,
    locks.sort(([one = '', token = ''], [other = '', more = '']) =>
      one + String(token) < other + String(more) ? -1 : 1,
    ),
  ];
}

function withLongKeep({ source }: Script): Script {
  return script(source.replaceAll(`'PX', ${KEPT_MS}, 'NX'`, `'PX', ${LONG_KEPT_MS}, 'NX'`));
}

describe('A master in memory', function () {
  this.timeout(60_000);
  let server: RedisServer;
  let real: MasterConnection;
  let subscriber: MasterConnection;
  before(async () => {
    server = await RedisServer.start();
    const open = (): Promise<MasterConnection> => MasterConnection.open({ host: server.host, port: server.port });
    [real, subscriber] = await Promise.all([open(), open()]);
    for (const waiter of SUBSCRIBED_WAITERS) await subscriber.call('SUBSCRIBE', channelOf(waiter));
  });
  after(async () => {
    real.close();
    subscriber.close();
    await server.stop();
  });

  it('gives the same replies to random messages as a real one', async () => {
    const compare = async (calls: readonly Call[]): Promise<void> => {
      await real.call('FLUSHALL');
      const memory = new MemoryServer(LONG_KEPT_MS);
      for (const waiter of SUBSCRIBED_WAITERS) memory.waiters.listeners.set(channelOf(waiter), () => {});
      for (const { name, keys, args } of calls) {
        const called = SCRIPTS.get(name) as Script;
        const expected = await real.call('EVAL', withLongKeep(called).source, keys.length, ...keys, ...args);
        const reply = memory.run(called.sha, keys, args.slice(0, -1));
        expectSame(comparable(name, expected), comparable(name, reply), JSON.stringify([name, keys, args]));
      }
    };
    await fc.assert(fc.asyncProperty(sequences, compare), { seed: SEED, numRuns: SEQUENCES });
  });
});
