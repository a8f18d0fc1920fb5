/** Lets `redlock`, the facade and the drop-in class wait for the same release, with the same settings and no jitter. */
import Upstream from 'redlock';
import { isLockError, RedisLock, Redlock } from '../../../lib';
import { ROUND_TRIP_MS, World } from './World';

/** No lock expires while a call waits for it. */
const TTL_MS = 60_000;

interface Policy {
  readonly retries: number;
  readonly delayMs: number;
}

interface Cell extends Policy {
  readonly masters: number;
  /** Only this library announces its releases. */
  readonly holder: 'facade' | 'redlock';
  readonly releaseMs: number;
}

/** Resolves to a function that releases the lock. */
type Acquire = (key: string) => Promise<() => Promise<unknown>>;

const CLIENTS = {
  redlock: async (world, policy) => acquireWith(new Upstream(world.createClients(), settingsOf(policy))),
  dropIn: async (world, policy) => acquireWith(new Redlock(world.createClients(), settingsOf(policy))),
  async facade({ connections }, { retries, delayMs }) {
    const lock = new RedisLock();
    lock.configure({ connections, options: { retries, retry_timeout: delayMs, retry_jitter: 0 } });
    await lock.open(null);
    return (key) => lock.acquireLock(null, key, TTL_MS).then(() => () => lock.releaseLock(null, key));
  },
} satisfies Record<string, (world: World, policy: Policy) => Promise<Acquire>>;

/** Whether each client got the lock. An instance subscribes to releases at its first contention, so that differs. */
export type Row = Cell & { readonly contention: 'first' | 'later' } & Record<keyof typeof CLIENTS, boolean>;

export function compareRetries({ retries, masters }: Pick<Cell, 'retries' | 'masters'>): Row[] {
  const cells = [5, 100, 1_000].flatMap((delayMs) =>
    releaseTimesMs({ retries, delayMs }).flatMap((releaseMs) =>
      (['facade', 'redlock'] as const).map((holder) => ({ retries, masters, delayMs, releaseMs, holder })),
    ),
  );
  return cells.flatMap((cell) => {
    const [redlock, facade, dropIn] = [contend(cell, 'redlock'), contend(cell, 'facade'), contend(cell, 'dropIn')];
    return (['first', 'later'] as const).map((contention) => ({
      ...cell,
      contention,
      redlock: redlock[contention],
      facade: facade[contention],
      dropIn: dropIn[contention],
    }));
  });
}

/** Within the first delay, just before the last attempt of `redlock`, and clearly after that attempt. */
function releaseTimesMs({ retries, delayMs }: Policy): readonly number[] {
  const lastAttemptMs = (retries === -1 ? 12 : retries) * (delayMs + ROUND_TRIP_MS);
  return [ROUND_TRIP_MS + delayMs / 2, 0.995 * lastAttemptMs - 4, 1.01 * lastAttemptMs + 4 * ROUND_TRIP_MS];
}

function contend(cell: Cell, waiter: keyof typeof CLIENTS): Record<Row['contention'], boolean> {
  const world = new World(cell.masters);
  const connect = async (name: keyof typeof CLIENTS): Promise<Acquire> => {
    const acquire = await CLIENTS[name](world, cell);
    // The first lock also connects, and loads the scripts.
    await acquire('first lock').then((release) => release());
    return acquire;
  };
  const hold = world.run(world.rival, () => connect(cell.holder));
  const wait = world.run(world.application, () => connect(waiter));
  const getsLock = (key: string): boolean => {
    const release = world.run(world.rival, () => hold(key));
    // Without retries, the release may have to come before the call.
    world.start(world.rival, release, ROUND_TRIP_MS + cell.releaseMs);
    world.advance(ROUND_TRIP_MS);
    return world.run(world.application, () => wait(key).then(() => true, falseIfBusy));
  };
  return { first: getsLock('a'), later: getsLock('b') };
}

function falseIfBusy(error: Error): false {
  if (error.name === 'ExecutionError' || isLockError(error, 'LOCK_TIMEOUT')) return false;
  throw error;
}

function settingsOf({ retries, delayMs }: Policy): object {
  return { retryCount: retries, retryDelay: delayMs, retryJitter: 0 };
}

function acquireWith(redlock: Upstream | Redlock): Acquire {
  return (key) => redlock.acquire([key], TTL_MS).then((lock) => () => lock.release());
}
