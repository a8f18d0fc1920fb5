import * as fc from 'fast-check';
import type { Script } from '../../../lib/protocol/Script';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import { kindOf, permitNumberOf } from '../../../lib/protocol/lockKinds';
import { channelName } from '../../../lib/protocol/waitQueue';
import { parseOwner, SECRET_LENGTH } from '../../../lib/protocol/token';
import { READ_KEY } from '../../../lib/protocol/readKey';
import { READ_LOCKS } from '../../../lib/protocol/readLocks';
import { readKeyCall, type ScriptCall } from '../protocol/calls';
import { expectSame } from '../../simulation/comparison/expectSame';
import {
  listCalls,
  lockCalls,
  OUTLASTING_MS,
  type RandomCall,
  randomCall,
  toOperation,
  uniqueQueueTtlMs,
  withLongTimes,
} from '../../simulation/comparison/scriptCalls';
import { key, SEMAPHORE, SUBSCRIBED_WAITERS } from '../../simulation/comparison/values';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';

const SEED = 1;
const SEQUENCES = 100;
const MAX_CALLS = 100;

/** These are small, because only a real master refuses tokens that are far ahead of its clock. */
const fencingToken = fc.constantFrom(1, 2, 700);

const keyAndPermitCount = fc.tuple(fc.oneof(key, fc.constant(SEMAPHORE)), fc.nat(3));
const readKey = randomCall(5, keyAndPermitCount, (request) => readKeyCall(...request));

const MIXES = { 'script calls': [...lockCalls(fencingToken), readKey], 'calls of overlapping lists': listCalls() };

/** Whether the library could send this call: the lock tokens and the keys must be of the same kind. */
function isPossible({ keys, args }: ScriptCall): boolean {
  const [kind, ...others] = args.map(String).filter(isToken).map(kindOf);
  if (kind === undefined) return true;
  if (others.some((otherKind) => otherKind.tokenDigits !== kind.tokenDigits)) return false;
  return keys.every((keyName) => (permitNumberOf(keyName) !== null) === (kind.permitCount !== null));
}

const isToken = (text: string): boolean => parseOwner(text.slice(SECRET_LENGTH)) !== null;

/** Removes what may differ between two correct replies: elapsed waiting times, and the order of scanned keys. */
function comparable(script: Script, reply: unknown): unknown {
  if (script === READ_KEY) {
    const [type, remainingMs, found, waiters, ...rest] = reply as [string, number, unknown, unknown[], ...unknown[]];
    return [type, remainingMs, found, waiters.filter((_, index) => index % 2 === 0), ...rest];
  }
  if (script !== READ_LOCKS) return reply;
  const [kind, cursor, found] = reply as [string, string, readonly (string | number)[]];
  const locks = found.flatMap((_, index) => (index % 3 === 0 ? [found.slice(index, index + 3)] : []));
  return [
    kind,
    cursor,
    locks.sort(([leftKey = '', leftToken = ''], [rightKey = '', rightToken = '']) =>
      leftKey + String(leftToken) < rightKey + String(rightToken) ? -1 : 1,
    ),
  ];
}

describe('The memory:// server', () => {
  let server: RedisServer;
  let real: MasterConnection;
  let subscriber: MasterConnection;
  before(async () => {
    server = await RedisServer.start();
    const open = (): Promise<MasterConnection> => MasterConnection.open({ host: server.host, port: server.port });
    [real, subscriber] = await Promise.all([open(), open()]);
    for (const waiter of SUBSCRIBED_WAITERS) await subscriber.call('SUBSCRIBE', channelName(waiter));
  });
  after(async () => {
    real.close();
    subscriber.close();
    await server.stop();
  });

  const compare = async (calls: readonly RandomCall[]): Promise<void> => {
    await real.call('FLUSHALL');
    const memory = new MemoryServer(OUTLASTING_MS);
    for (const waiter of SUBSCRIBED_WAITERS) memory.queues.subscribers.set(channelName(waiter), () => {});
    for (const [index, random] of calls.entries()) {
      const queueTtlMs = uniqueQueueTtlMs(index, MAX_CALLS);
      const call = random.encode({ queueTtlMs, sharesClock: false });
      if (!isPossible(call)) continue;
      const { script, keys, args } = call;
      // The admission proof is empty, as it is for any single master.
      const expected = await real.call('EVAL', withLongTimes(script.source), keys.length, ...keys, ...args, '');
      const reply = memory.run(script.sha, keys, random.encode({ queueTtlMs, sharesClock: true }).args);
      expectSame(comparable(script, expected), comparable(script, reply), JSON.stringify(toOperation(call)));
    }
  };

  for (const [name, mix] of Object.entries(MIXES)) {
    it(`replies to random ${name} as a real server does`, async () => {
      const sequences = fc.array(fc.oneof(...mix), { maxLength: MAX_CALLS, size: 'max' });
      await fc.assert(fc.property(sequences, compare), { seed: SEED, numRuns: SEQUENCES });
    });
  }
});
