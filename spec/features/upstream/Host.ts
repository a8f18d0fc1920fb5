import { Redis, type RedisOptions } from 'ioredis';
import * as redlock from 'redlock';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import * as moved from '../../../lib/redlock';
import { LONG, PATIENT_MS, until } from '../../support/until';

const LIBRARIES = { redlock: redlock as unknown as typeof moved, 'this library': moved } as const;
export type LibraryName = keyof typeof LIBRARIES;

/** The constructor of `ioredis` declares `replyMapping` differently from its `RedisOptions`. */
export type ClientOptions = Omit<RedisOptions, 'replyMapping'>;

export type Outcome = 'succeeds' | 'gives up' | 'waits';

/** A call that has begun. Its outcome is `waits` until it settles. */
export interface RunningCall {
  outcome: Outcome;
  readonly settled: Promise<void>;
}

/** Does what a call needs while the servers are healthy, and returns a function that begins the call. */
export type Call = (program: moved.Redlock, key: string) => Promise<() => Promise<unknown>>;

export const RETRY_FOREVER = { retryCount: -1 };

export const CALLS = {
  acquire: async (program, key) => () => program.acquire([key], LONG),
  using: async (program, key) => () => program.using([key], LONG, async () => {}),
  async extend(program, key) {
    const lock = await program.acquire([key], LONG, RETRY_FOREVER);
    return () => lock.extend(LONG).then((extended) => program.release(extended, RETRY_FOREVER));
  },
  async release(program, key) {
    const lock = await program.acquire([key], LONG, RETRY_FOREVER);
    return () => lock.release();
  },
} as const satisfies Readonly<Record<string, Call>>;

let keyCount = 0;

/** One process of an application, which has its own clients and uses one of the two libraries. */
export class Host {
  readonly clients: readonly Redis[];

  /** @param addresses the settings that lead each client to its server */
  constructor(
    private readonly library: LibraryName,
    addresses: readonly ClientOptions[],
    options: ClientOptions,
  ) {
    // `disconnect` starts a timer if the socket has closed already, and by default that would outlast the spec.
    const common = { ...options, disconnectTimeout: 0 };
    this.clients = addresses.map((address) => new Redis({ ...address, ...common }).on('error', () => {}));
  }

  /** Waits until the clients are ready, and until all servers grant a lock. */
  async warmUp(): Promise<void> {
    const program = new LIBRARIES[this.library].default(this.clients, RETRY_FOREVER);
    const isGrantedByAll = async (): Promise<boolean> => {
      const lock = await program.acquire([`warm-up/${(keyCount += 1)}`], LONG);
      const stats = await lock.attempts.at(-1);
      await lock.release();
      return stats?.votesAgainst.size === 0;
    };
    await until(isGrantedByAll, `all servers vote for ${this.library}`, PATIENT_MS);
  }

  async prepare(call: Call, settings: ConstructorParameters<typeof moved.Redlock>[1]): Promise<() => RunningCall> {
    const { default: Redlock, ExecutionError } = LIBRARIES[this.library];
    const begin = await call(new Redlock(this.clients, settings), `key/${(keyCount += 1)}`);
    return () => {
      const onFailure = (error: unknown): void => {
        if (!(error instanceof ExecutionError)) throw error;
        running.outcome = 'gives up';
      };
      const settled = begin().then(() => void (running.outcome = 'succeeds'), onFailure);
      const running: RunningCall = { outcome: 'waits', settled };
      return running;
    };
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.disconnect();
    await closeSharedLocks(new Set(this.clients));
  }
}
