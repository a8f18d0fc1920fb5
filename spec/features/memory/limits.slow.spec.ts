/** Compares `memory://` with a real server in states that the random calls of `replies.spec.ts` never reach. */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import type { AcquireCommand } from '../../../lib/protocol/acquire';
import {
  LONG_QUEUE_LENGTH,
  MAX_DESCRIBED_KEYS,
  MAX_EXAMINED_PERMITS,
  MAX_READERS,
  MAX_SKIPPED_WAITERS,
  READER_WAITER,
} from '../../../lib/protocol/constants';
import { EXCLUSIVE, permitKey, READER, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { decodeStoredLocks } from '../../../lib/protocol/readLocks';
import { tokenFactory } from '../../../lib/protocol/token';
import { channelName } from '../../../lib/protocol/waitQueue';
import { acquireCall, extendCall, readKeyCall, readLocksCall, type ScriptCall } from '../protocol/calls';
import { release } from '../protocol/fixtures/requests';
import { expectSame } from '../../simulation/comparison/expectSame';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';

const LONG = 600_000;
const SUBSCRIBED = '+subscribed0';
const POLLING = '+polling0000';

const newToken = tokenFactory('spec');
const range = (length: number): readonly number[] => Array.from({ length }, (_, index) => index);

type Reply = readonly unknown[];

function attempt(token: string, command: Partial<AcquireCommand> = {}): ScriptCall {
  return acquireCall({ keys: ['key'], token, ttlMs: LONG, fencingToken: null, queueEntry: null, ...command });
}

describe('The memory:// server at the limits of the scripts', () => {
  let server: RedisServer;
  let real: MasterConnection;
  let subscriber: MasterConnection;
  let memory: MemoryServer;

  /** Runs a script on both servers, and returns the reply of the real one first. */
  async function run({ script, keys, args }: ScriptCall, memoryArgs = args): Promise<[Reply, Reply]> {
    const reply = memory.run(script.sha, keys, memoryArgs);
    return [await real.call('EVAL', script.source, keys.length, ...keys, ...args, ''), reply] as [Reply, Reply];
  }

  /** Lets a waiter join the queue of `key`, behind all that have joined it before. */
  function wait(token: string, waiterId: string): Promise<unknown> {
    const queueEntry = { waiterId, startedMs: performance.now(), queueTtlMs: LONG, reserveMs: 0, slowHolderId: '' };
    return run(
      attempt(token, { queueEntry }),
      attempt(token, { queueEntry: { ...queueEntry, sharesClock: true } }).args,
    );
  }

  async function expectSameWaiters(): Promise<void> {
    const replies = await run(readKeyCall('key', 0));
    const [expected, actual] = replies.map((reply) => (reply[3] as Reply).filter((_, index) => index % 2 === 0));
    expect(actual).to.eql(expected);
  }

  before(async () => {
    server = await RedisServer.start();
    const open = (): Promise<MasterConnection> => MasterConnection.open({ host: server.host, port: server.port });
    [real, subscriber] = await Promise.all([open(), open()]);
    await subscriber.call('SUBSCRIBE', channelName(SUBSCRIBED));
  });
  beforeEach(async () => {
    await real.call('FLUSHALL');
    memory = new MemoryServer();
    memory.queues.subscribers.set(channelName(SUBSCRIBED), () => {});
  });
  after(async () => {
    real.close();
    subscriber.close();
    await server.stop();
  });

  it('refuses one reader too many, but not the retry of a reader that holds the key', async () => {
    const tokens = range(MAX_READERS).map(() => newToken(READER));
    for (const token of tokens) expect(await run(attempt(token))).to.eql([1, 1]);

    const [expected, actual] = await run(attempt(newToken(READER)));
    // The fingerprint that follows is opaque, and Redis takes it from the reader index.
    expectSame(expected.slice(0, 5), [actual].flat().slice(0, 5), 'the last reader');
    expect(await run(attempt(tokens[0] ?? ''))).to.eql([1, 1]);
  });

  for (const count of [MAX_EXAMINED_PERMITS, MAX_EXAMINED_PERMITS + 1]) {
    it(`describes the holders of a full semaphore with ${count} permits`, async () => {
      const acquire = (permit: number, ttlMs: number, permitCount = count): Promise<[Reply, Reply]> =>
        run(attempt(newToken(semaphoreOf(permitCount)), { keys: [permitKey('key', permit)], ttlMs }));
      for (const index of range(count - 1)) await acquire(index + 1, LONG);
      await acquire(count, LONG / 2, count + 1);

      expectSame(...(await acquire(1, LONG)), 'a further caller');
    });
  }

  it('describes a limited number of the busy keys of a list', async () => {
    const keys = range(MAX_DESCRIBED_KEYS + 1).map((index) => `key${index}`);
    await run(attempt(newToken(), { keys }));

    expectSame(...(await run(attempt(newToken(), { keys }))), 'a second list');
  });

  it('describes the awaited key of a list beyond that limit', async () => {
    const readKeys = range(MAX_DESCRIBED_KEYS).map((index) => `key${index}`);
    for (const key of readKeys) await run(attempt(newToken(READER), { keys: [key] }));
    await run(attempt(newToken(), { keys: ['last'] }));

    expectSame(...(await run(attempt(newToken(), { keys: [...readKeys, 'last'] }))), 'a list');
  });

  for (const kind of [EXCLUSIVE, READER]) {
    it(`shortens a lock of the kind ${kind.name} only if no later extension has overtaken the request`, async () => {
      const [previous, token] = [newToken(kind), newToken(kind)];
      await run(attempt(previous));
      for (const [ttlMs, maxReplacedMs] of [
        [LONG / 2, LONG / 2],
        [LONG / 4, LONG / 4],
        [LONG / 4, LONG / 2],
        [LONG / 8, Infinity],
      ] as const) {
        const request = { keys: ['key'], token, ttlMs, maxReplacedMs, previousTokens: [previous] };
        expect(await run(extendCall({ ...request, isLeaseValid: true, isForeign: false, isNotifying: true }))).to.eql([
          1, 1,
        ]);
        expectSame(...(await run(readKeyCall('key', 0))), `${ttlMs} ms in place of at most ${maxReplacedMs}`);
      }
    });
  }

  it('drops waiters that only poll from the end of a long queue', async () => {
    await run(attempt(newToken()));
    for (const index of range(LONG_QUEUE_LENGTH + 2)) await wait(newToken(), `${POLLING}${index}`);

    await expectSameWaiters();
  });

  it('skips a limited number of departed waiters in one release', async () => {
    const [holder, departed] = [newToken(), channelName(POLLING)];
    await run(attempt(holder));
    await subscriber.call('SUBSCRIBE', departed);
    memory.queues.subscribers.set(departed, () => {});
    for (const index of range(MAX_SKIPPED_WAITERS + 2)) await wait(newToken(), `${POLLING}${index}`);
    await subscriber.call('UNSUBSCRIBE', departed);
    memory.queues.subscribers.delete(departed);
    await run(release({ token: holder }));

    await expectSameWaiters();
  });

  it('lets a reader pass a writer that is far back in the queue', async () => {
    const holder = newToken();
    await run(attempt(holder));
    for (const index of range(MAX_READERS + 20)) await wait(newToken(READER), `${SUBSCRIBED}${READER_WAITER}${index}`);
    await wait(newToken(), `${SUBSCRIBED}writer`);
    await run(release({ token: holder, queueAction: 'no-notify' }));

    expect(await run(attempt(newToken(READER)))).to.eql([1, 1]);
  });

  it('lists the same keys for any pattern', async () => {
    const characters = [...'abcd-^]\\[*?\né'];
    const keys = [...characters, ...characters.flatMap((first) => characters.map((second) => first + second)), 'abcab'];
    for (const key of keys) await run(attempt(newToken(), { keys: [key] }));
    const compare = async (pattern: string): Promise<void> => {
      const replies = await run(readLocksCall('0', { pattern }, 10_000));
      const [expected, actual] = replies.map((reply) => decodeStoredLocks(reply[2]).map(({ key }) => key));
      expect(actual?.sort(), pattern).to.eql(expected?.sort());
    };

    for (const pattern of ['[c-a]', '[\\d]', '[]', '[^]', '[ab', '[a-]', 'a\\', '??', '[é]?', '*ab', '*a*b*']) {
      await compare(pattern);
    }
    const patterns = fc
      .array(fc.constantFrom(...characters, '[', '[', '*', '-'), { minLength: 1, maxLength: 7 })
      .map((parts) => parts.join(''))
      // In a range, Redis compares bytes as signed or as unsigned numbers, depending on the processor.
      .filter((pattern) => !/é-|-é/.test(pattern));
    await fc.assert(fc.property(patterns, compare), { seed: 1, numRuns: 500 });
  });
});
