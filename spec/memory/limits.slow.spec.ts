/** Compares `memory://` with a real server in states that the random calls of `replies.spec.ts` never reach. */
import { expect } from 'chai';
import fc from 'fast-check';
import type { Script, ScriptArgument } from '../../lib/master/Script';
import { MemoryServer } from '../../lib/memory/MemoryServer';
import {
  LONG_QUEUE_LENGTH,
  MAX_EXAMINED_PERMITS,
  MAX_READERS,
  MAX_SKIPPED_WAITERS,
  NO_NOTIFY,
  READER_WAITER,
} from '../../lib/storage/constants';
import { EXTEND } from '../../lib/protocol/extend';
import {
  ACQUIRE_MUTEX,
  ACQUIRE_PERMIT,
  ACQUIRE_READER,
  EXCLUSIVE,
  permitKey,
  READER,
  semaphoreOf,
} from '../../lib/protocol/lockKinds';
import { READ_KEY } from '../../lib/protocol/readKey';
import { decodeStoredLocks, READ_LOCKS } from '../../lib/protocol/readLocks';
import { RELEASE } from '../../lib/protocol/release';
import { tokenFactory } from '../../lib/protocol/token';
import { channelName } from '../../lib/protocol/waitQueue';
import { expectSame } from '../simulation/comparison/expectSame';
import { MasterConnection } from '../support/MasterConnection';
import { RedisServer } from '../support/RedisServer';

const LONG = 600_000;
const SUBSCRIBED = '+subscribed0';
const POLLING = '+polling0000';

const newToken = tokenFactory('spec');
const range = (length: number): readonly number[] => Array.from({ length }, (_, index) => index);

type Reply = readonly unknown[];

describe('The memory:// server at the limits of the scripts', () => {
  let server: RedisServer;
  let real: MasterConnection;
  let subscriber: MasterConnection;
  let memory: MemoryServer;

  /** Runs a script on both servers, and returns the reply of the real one first. */
  async function run(
    script: Script,
    keys: readonly string[],
    args: readonly ScriptArgument[],
  ): Promise<[Reply, Reply]> {
    const reply = memory.run(script.sha, keys, args);
    return [await real.call('EVAL', script.source, keys.length, ...keys, ...args, ''), reply] as [Reply, Reply];
  }

  /** Lets a waiter join the queue of `key`, behind all that have joined it before. */
  function wait(script: Script, token: string, waiterId: string): Promise<unknown> {
    memory.run(script.sha, ['key'], [token, LONG, '', waiterId, performance.now(), LONG]);
    return real.call('EVAL', script.source, 1, 'key', token, LONG, '', waiterId, 0, LONG, '');
  }

  async function expectSameWaiters(): Promise<void> {
    const replies = await run(READ_KEY, ['key'], []);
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
    for (const token of tokens) expect(await run(ACQUIRE_READER, ['key'], [token, LONG])).to.eql([1, 1]);

    const [expected, actual] = await run(ACQUIRE_READER, ['key'], [newToken(READER), LONG]);
    // The fingerprint that follows is opaque, and Redis takes it from the reader index.
    expectSame(expected.slice(0, 5), [actual].flat().slice(0, 5), 'the last reader');
    expect(await run(ACQUIRE_READER, ['key'], [tokens[0] ?? '', LONG])).to.eql([1, 1]);
  });

  for (const count of [MAX_EXAMINED_PERMITS, MAX_EXAMINED_PERMITS + 1]) {
    it(`describes the holders of a full semaphore with ${count} permits`, async () => {
      const acquire = (permit: number, ttlMs: number, permitCount = count): Promise<[Reply, Reply]> =>
        run(ACQUIRE_PERMIT, [permitKey('key', permit)], [newToken(semaphoreOf(permitCount)), ttlMs]);
      for (const index of range(count - 1)) await acquire(index + 1, LONG);
      await acquire(count, LONG / 2, count + 1);

      expectSame(...(await acquire(1, LONG)), 'a further caller');
    });
  }

  for (const [script, kind] of [
    [ACQUIRE_MUTEX, EXCLUSIVE],
    [ACQUIRE_READER, READER],
  ] as const) {
    it(`shortens a lock of the kind ${kind.name} only if no later extension has overtaken the request`, async () => {
      const [previous, token] = [newToken(kind), newToken(kind)];
      await run(script, ['key'], [previous, LONG]);
      for (const [ttlMs, maxReplacedMs] of [
        [LONG / 2, LONG / 2],
        [LONG / 4, LONG / 4],
        [LONG / 4, LONG / 2],
        [LONG / 8, ''],
      ] as const) {
        expect(await run(EXTEND, ['key'], [token, ttlMs, '1', '1', maxReplacedMs, previous])).to.eql([1, 1]);
        expectSame(...(await run(READ_KEY, ['key'], [])), `${ttlMs} ms in place of at most ${maxReplacedMs}`);
      }
    });
  }

  it('drops waiters that only poll from the end of a long queue', async () => {
    await run(ACQUIRE_MUTEX, ['key'], [newToken(), LONG]);
    for (const index of range(LONG_QUEUE_LENGTH + 2)) await wait(ACQUIRE_MUTEX, newToken(), `${POLLING}${index}`);

    await expectSameWaiters();
  });

  it('skips a limited number of departed waiters in one release', async () => {
    const [holder, departed] = [newToken(), channelName(POLLING)];
    await run(ACQUIRE_MUTEX, ['key'], [holder, LONG]);
    await subscriber.call('SUBSCRIBE', departed);
    memory.queues.subscribers.set(departed, () => {});
    for (const index of range(MAX_SKIPPED_WAITERS + 2)) await wait(ACQUIRE_MUTEX, newToken(), `${POLLING}${index}`);
    await subscriber.call('UNSUBSCRIBE', departed);
    memory.queues.subscribers.delete(departed);
    await run(RELEASE, ['key'], [holder]);

    await expectSameWaiters();
  });

  it('lets a reader pass a writer that is far back in the queue', async () => {
    const holder = newToken();
    await run(ACQUIRE_MUTEX, ['key'], [holder, LONG]);
    for (const index of range(MAX_READERS + 20))
      await wait(ACQUIRE_READER, newToken(READER), `${SUBSCRIBED}${READER_WAITER}${index}`);
    await wait(ACQUIRE_MUTEX, newToken(), `${SUBSCRIBED}writer`);
    await run(RELEASE, ['key'], [holder, NO_NOTIFY]);

    expect(await run(ACQUIRE_READER, ['key'], [newToken(READER), LONG])).to.eql([1, 1]);
  });

  it('lists the same keys for any pattern', async () => {
    const characters = [...'abcd-^]\\[*?\né'];
    const keys = [...characters, ...characters.flatMap((first) => characters.map((second) => first + second)), 'abcab'];
    for (const key of keys) await run(ACQUIRE_MUTEX, [key], [newToken(), LONG]);
    const compare = async (pattern: string): Promise<void> => {
      const replies = await run(READ_LOCKS, [], ['0', pattern, 10_000]);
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
    await fc.assert(fc.asyncProperty(patterns, compare), { seed: 1, numRuns: 500 });
  });
});
