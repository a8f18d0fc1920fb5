import { EventEmitter } from 'node:events';
import type { Redis } from 'ioredis';
import type * as moved from '../../../lib/redlock';
import { until } from '../../support/until';

/** The exports of `redlock`, or of the entry point that replaces it. */
export type Library = typeof moved;

/** Returns what the program observed, and throws any error that it did not expect. */
type Program = (library: Library, redis: Redis) => Promise<unknown>;

/** Longer than any test. */
const LONG = 600_000;
/** Long enough to acquire the lock on a busy machine. */
const SHORT = 1500;
const SOON = { retryCount: 2, retryDelay: 30, retryJitter: 10 };
const PATIENT = { retryCount: -1, retryDelay: 10, retryJitter: 5 };

const outcome = (call: () => unknown): Promise<unknown> =>
  Promise.resolve()
    .then(call)
    .then(
      () => 'done',
      (error: Error) => `${error.name}: ${error.message}`,
    );
const isGone = (redis: Redis, key: string) => async (): Promise<boolean> => (await redis.exists(key)) === 0;

const NO_QUORUM = 'ExecutionError: The operation was unable to achieve a quorum during its retry window.';
const EXPIRED = 'ExecutionError: Cannot extend an already-expired lock.';
const NO_INTEGER = 'Error: Duration must be an integer value in milliseconds.';

/** Programs for `redlock` 5, each with the result that it has with that package. */
export const PROGRAMS: Readonly<Record<string, readonly [seen: unknown, program: Program]>> = {
  'reads the properties of a lock': [
    [true, ['a', 'b'], true, true, true],
    async ({ default: Redlock, Lock }, redis) => {
      const redlock = new Redlock([redis]);
      const lock = await redlock.acquire(['a', 'b'], LONG, PATIENT);
      const isDue = lock.expiration > Date.now() && lock.expiration < Date.now() + LONG;
      const values = await redis.mget('a', 'b');
      const isOne = lock instanceof Lock && lock.redlock === redlock;
      return [
        isOne,
        lock.resources,
        values.every((value) => value === lock.value),
        isDue,
        Number.isInteger(lock.expiration),
      ];
    },
  ],

  'reads the attempts of a lock and of an error': [
    [[[1, 1, 1, []]], Array(3).fill([1, 1, 0, ['ResourceLockedError']])],
    async ({ default: Redlock, ExecutionError }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const read = async ({ attempts }: Pick<InstanceType<typeof ExecutionError>, 'attempts'>): Promise<unknown> =>
        (await Promise.all(attempts)).map(({ membershipSize, quorumSize, votesFor, votesAgainst }) => {
          return [membershipSize, quorumSize, votesFor.size, [...votesAgainst.values()].map(({ name }) => name)];
        });
      const lock = await redlock.acquire(['a'], LONG);
      const error: unknown = await redlock.acquire(['a'], LONG).catch((reason: unknown) => reason);
      return [await read(lock), error instanceof ExecutionError && (await read(error))];
    },
  ],

  'extends a lock, and releases it through the original object': [
    [0, true, true, true, EXPIRED, 'done', 0, NO_QUORUM],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const former = await redlock.acquire(['a'], LONG, PATIENT);
      const lock = await former.extend(2 * LONG);
      const isLonger = (await redis.pttl('a')) > LONG && lock.expiration > Date.now() + LONG;
      const seen = [former.expiration, lock !== former, lock.value === former.value, isLonger];
      const again = await outcome(() => former.extend(LONG));
      const released = await outcome(() => former.release());
      return [...seen, again, released, await redis.exists('a'), await outcome(() => lock.release())];
    },
  ],

  'releases and extends a lock that has expired': [
    [EXPIRED, NO_QUORUM, 0],
    async ({ default: Redlock }, redis) => {
      const lock = await new Redlock([redis], SOON).acquire(['a'], SHORT, PATIENT);
      await until(() => lock.expiration < Date.now(), 'the lock has expired');
      await until(isGone(redis, 'a'), 'the key has expired');
      return [await outcome(() => lock.extend(LONG)), await outcome(() => lock.release()), lock.expiration];
    },
  ],

  'releases and extends a lock that another client has taken': [
    [NO_QUORUM, NO_QUORUM, 'other'],
    async ({ default: Redlock }, redis) => {
      const lock = await new Redlock([redis], SOON).acquire(['a'], LONG, PATIENT);
      await redis.set('a', 'other');
      return [await outcome(() => lock.extend(LONG)), await outcome(() => lock.release()), await redis.get('a')];
    },
  ],

  'rebuilds a lock from its value, as another process would': [
    ['done', 'done', NO_QUORUM, 'done', 0],
    async ({ default: Redlock, Lock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const { value } = await redlock.acquire(['a'], LONG, PATIENT);
      const released = await outcome(() => new Lock(redlock, ['a'], value, [], 0).release());
      // The original lock object still exists in this process, and must not block the next acquire.
      const next = await redlock.acquire(['a'], LONG, { retryCount: 0 });
      const extended = await outcome(() => new Lock(redlock, ['a'], next.value, [], next.expiration).extend(LONG));
      const wrong = await outcome(() => new Lock(redlock, ['a'], value, [], 0).release());
      const plain = { resources: ['a'], value: next.value, expiration: 0 } as InstanceType<typeof Lock>;
      return [released, extended, wrong, await outcome(() => redlock.release(plain)), await redis.exists('a')];
    },
  ],

  'rebuilds a lock whose stored value is gone': [
    [...new Array<unknown>(8).fill(NO_QUORUM), 2],
    async ({ default: Redlock, Lock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      await redlock.acquire(['a'], LONG, PATIENT);
      await redis.set('b', 'null', 'PX', LONG);
      const outcomes: unknown[] = [];
      for (const key of ['a', 'b']) {
        for (const value of [null, undefined]) {
          const rebuild = (): InstanceType<typeof Lock> => new Lock(redlock, [key], value as never, [], Infinity);
          outcomes.push(await outcome(() => rebuild().extend(LONG)), await outcome(() => rebuild().release()));
        }
      }
      return [...outcomes, await redis.exists('a', 'b')];
    },
  ],

  'repeats a step of a workflow, which knows only the value of its lock': [
    ['done', 'done', 'done', NO_QUORUM],
    async ({ default: Redlock, Lock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const { value } = await redlock.acquire(['a'], LONG, PATIENT);
      const rebuild = (): InstanceType<typeof Lock> => new Lock(redlock, ['a'], value, [], Infinity);
      const step = (): Promise<unknown> => outcome(() => rebuild().extend(LONG));
      return [await step(), await step(), await outcome(() => rebuild().release()), await step()];
    },
  ],

  'deletes the key of a lock that is stuck': [
    'done',
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis]);
      await redlock.acquire(['a'], LONG, PATIENT);
      await redis.del('a');
      return outcome(() => redlock.acquire(['a'], LONG, { retryCount: 0 }));
    },
  ],

  'locks no resources': [
    ['done', 'done', 'result'],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis]);
      const lock = await redlock.acquire([], LONG);
      const extended = await outcome(() => lock.extend(LONG));
      return [extended, await outcome(() => lock.release()), await redlock.using([], LONG, async () => 'result')];
    },
  ],

  'runs a routine under a lock': [
    ['result', [false, undefined, true], 'TypeError: a fault', 0],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], PATIENT);
      let seen: unknown;
      const result = await redlock.using(['a'], LONG, undefined, async (signal) => {
        seen = [signal.aborted, signal.error, signal instanceof AbortSignal];
        return 'result';
      });
      const failing = (): Promise<never> => Promise.reject(new TypeError('a fault'));
      return [result, seen, await outcome(() => redlock.using(['a'], LONG, {}, failing)), await redis.exists('a')];
    },
  ],

  'loses the lock while its routine runs': [
    [NO_QUORUM, NO_QUORUM, ['ExecutionError', true]],
    async ({ default: Redlock, ExecutionError }, redis) => {
      const redlock = new Redlock([redis], { ...SOON, automaticExtensionThreshold: 100 });
      const short = await outcome(() => redlock.using(['a'], LONG, PATIENT, () => redis.del('a')));
      let seen: unknown;
      const long = await outcome(() =>
        redlock.using(['a'], SHORT, { ...SOON, automaticExtensionThreshold: SHORT - 100 }, async (signal) => {
          await redis.del('a');
          await until(() => signal.aborted, 'the signal has fired');
          seen = [signal.error?.name, signal.error instanceof ExecutionError];
          throw signal.error ?? new Error('no reason');
        }),
      );
      return [short, long, seen];
    },
  ],

  'locks a resource inside of its own lock': [
    [NO_QUORUM, NO_QUORUM],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const inner = (resources: string[]): Promise<unknown> =>
        outcome(() => redlock.using(resources, LONG, async () => 'inner'));
      return redlock.using(['a', 'b'], LONG, PATIENT, async () => [await inner(['a']), await inner(['b', 'c'])]);
    },
  ],

  'passes invalid arguments': [
    [
      'Error: Redlock must be instantiated with at least one redis client.',
      NO_INTEGER,
      NO_INTEGER,
      NO_INTEGER,
      'Error: INVARIANT: routine is not a function.',
      'Error: A lock `duration` must be at least 100ms greater than the `automaticExtensionThreshold` setting.',
    ],
    async ({ default: Redlock, Lock }, redis) => {
      const redlock = new Redlock([redis]);
      const routine = async (): Promise<void> => {};
      return Promise.all([
        outcome(() => new Redlock([])),
        outcome(() => redlock.acquire(['a'], 0.5)),
        outcome(() => new Lock(redlock, ['a'], '', [], 0).extend(0.5)),
        outcome(() => redlock.using(['a'], 0.5, routine)),
        outcome(() => redlock.using(['a'], LONG, {})),
        outcome(() => redlock.using(['a'], 599, routine)),
      ]);
    },
  ],

  'reads the settings, and passes some that are undefined': [
    [
      { driftFactor: 0.01, retryCount: 3, retryDelay: 200, retryJitter: 100, automaticExtensionThreshold: 500 },
      1,
      4,
      true,
    ],
    async ({ default: Redlock, ExecutionError }, redis) => {
      const given = { retryCount: 3, retryDelay: undefined, other: 1 } as object;
      const { settings } = new Redlock([redis], given);
      const redlock = new Redlock([redis], { ...given, retryDelay: 10, retryJitter: 0 });
      await redlock.acquire(['a'], LONG, PATIENT);
      const attemptsWith = async (some: object): Promise<unknown> => {
        const error: unknown = await redlock.acquire(['a'], LONG, some).catch((reason: unknown) => reason);
        return error instanceof ExecutionError && error.attempts.length;
      };
      const undefinedOnes: object = { retryDelay: undefined, retryJitter: undefined, driftFactor: undefined };
      const { expiration } = await redlock.acquire(['b'], LONG, { ...PATIENT, ...undefinedOnes });
      return [
        settings,
        await attemptsWith({ retryCount: undefined }),
        await attemptsWith(undefinedOnes),
        expiration > 0,
      ];
    },
  ],

  'runs with and without an error listener': [
    [['ResourceLockedError'], true, NO_QUORUM],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], { retryCount: 0 });
      const seen = new Set<string>();
      redlock.on('error', ({ name }) => seen.add(name));
      await redlock.acquire(['a'], LONG, PATIENT);
      await outcome(() => redlock.acquire(['a'], LONG));
      const other = new Redlock([redis], { retryCount: 0 });
      const isHeard = other.emit('error', new Error('nobody listens'));
      return [[...seen], isHeard, await outcome(() => other.acquire(['a'], LONG))];
    },
  ],

  'logs errors as JSON': [
    ['{"message":"a","attempts":[],"name":"ExecutionError"}', '{"message":"b","name":"ResourceLockedError"}'],
    async ({ ExecutionError, ResourceLockedError }) =>
      [new ExecutionError('a', []), new ResourceLockedError('b')].map((error) => JSON.stringify(error)),
  ],

  'has a subclass that changes the resources': [
    [['shop:a'], ['acquire', 'release'], true],
    async ({ default: Redlock }, redis) => {
      const calls: string[] = [];
      class Shop extends Redlock {
        override async acquire(...[resources, ...rest]: Parameters<InstanceType<typeof Redlock>['acquire']>) {
          calls.push('acquire');
          return super.acquire(
            resources.map((name) => `shop:${name}`),
            ...rest,
          );
        }
        override async release(...given: Parameters<InstanceType<typeof Redlock>['release']>) {
          calls.push('release');
          return super.release(...given);
        }
      }
      const shop = new Shop([redis], PATIENT);
      return [await shop.using(['a'], LONG, async () => redis.keys('*')), calls, shop instanceof EventEmitter];
    },
  ],

  'names its resources by numbers, as only JavaScript can': [
    [[17], 1, NO_QUORUM, 'done', 0],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const ids = [17] as unknown as string[];
      const lock = await redlock.acquire(ids, LONG, PATIENT);
      const seen = [lock.resources, await redis.exists('17'), await outcome(() => redlock.acquire(['17'], LONG))];
      return [...seen, await outcome(() => lock.release()), await redis.exists('17')];
    },
  ],

  'names its resources by an ObjectId, a BigInt and a Buffer': [
    [['17', '507f1f77', '[object Object]', 'é'], 'done', 0],
    async ({ default: Redlock }, redis) => {
      const ids = [{ toString: () => '507f1f77' }, 17n, Buffer.from('é'), '[object Object]'] as unknown as string[];
      const lock = await (await new Redlock([redis], PATIENT).acquire(ids, LONG)).extend(LONG);
      return [(await redis.keys('*')).sort(), await outcome(() => lock.release()), await redis.dbsize()];
    },
  ],

  'takes its settings from the getters of a class': [
    [0, 200],
    async ({ default: Redlock }, redis) => {
      class Config {
        get retryCount(): number {
          return 0;
        }
        get databaseUrl(): string {
          throw new Error('DATABASE_URL is not set');
        }
      }
      const { settings } = new Redlock([redis], new Config());
      return [settings.retryCount, settings.retryDelay];
    },
  ],

  'creates its client on first use, behind a proxy': [
    [false, 1],
    async ({ default: Redlock }, redis) => {
      let isCreated = false;
      const get = (_: Redis, key: PropertyKey): unknown => ((isCreated = true), Reflect.get(redis, key));
      const redlock = new Redlock([new Proxy({} as Redis, { get })], PATIENT);
      return [isCreated, await redlock.using(['a'], LONG, () => redis.exists('a'))];
    },
  ],

  'closes its client, and connects it again': [
    [NO_QUORUM, NO_QUORUM, 1, 'done'],
    async ({ default: Redlock }, redis) => {
      const redlock = new Redlock([redis], SOON);
      const lock = await redlock.acquire(['a'], LONG, PATIENT);
      await redlock.quit();
      await until(() => redis.status === 'end', 'the client has ended');
      const closed = [await outcome(() => redlock.acquire(['b'], LONG)), await outcome(() => lock.release())];
      await redis.connect();
      // The lock outlives the client. Programs rely on that, for example to run a job once an hour.
      return [...closed, await redis.exists('a'), await outcome(() => redlock.acquire(['b'], LONG, PATIENT))];
    },
  ],
};
