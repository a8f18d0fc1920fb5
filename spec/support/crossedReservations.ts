/** Two lists that want the key `b`. Their instances must not poll, so that only the masters move them on. */
import type { Lease, RedisLock } from '../../lib';
import { INSTANCE_ID_LENGTH, QUEUE_PREFIX, RESERVED_PREFIX } from '../../lib/protocol/constants';
import { channelName } from '../../lib/protocol/waitQueue';
import { until } from './until';
import { inBackground, promptly } from './waiting';

/** One of the masters, with the right to run any command. */
interface Server {
  command(name: string, ...args: string[]): Promise<unknown>;
}

const TIMEOUT_MS = 30_000;

async function queueOn(server: Server, key: string): Promise<string> {
  const find = async (): Promise<string[]> => (await server.command('KEYS', `${QUEUE_PREFIX}*${key}`)) as string[];
  await until(async () => (await find()).length > 0, `a list waits for ${key}`);
  return (await find()).join();
}

/**
 * Reserves a key as a release does, but for so long that an expiry cannot decide the outcome.
 *
 * @returns a function that notifies the waiter
 */
async function reserveForWaiter(server: Server, key: string): Promise<() => Promise<unknown>> {
  const queue = await queueOn(server, key);
  const name = queue.slice(QUEUE_PREFIX.length);
  const [waiterId] = (await server.command('ZPOPMIN', queue)) as [string];
  await server.command('SET', name, RESERVED_PREFIX + waiterId, 'PX', `${2 * TIMEOUT_MS}`);
  const channel = channelName(waiterId.slice(0, INSTANCE_ID_LENGTH));
  return () => server.command('PUBLISH', channel, `${waiterId.slice(INSTANCE_ID_LENGTH)}:${name}`);
}

async function holdEverywhere(lock: RedisLock, key: string, masterCount: number): Promise<Lease> {
  const lease = await lock.mutex(key).acquire();
  await until(
    async () => (await lock.inspect(key)).holders[0]?.masters.length === masterCount,
    `every master has ${key}`,
  );
  return lease;
}

/**
 * Rejects unless a list whose turn has come on `a` takes `b` from a younger list.
 *
 * @param whileReserved runs while both lists are waiting
 */
export async function takeFromYoungerList(
  older: RedisLock,
  younger: RedisLock,
  servers: readonly Server[],
  whileReserved?: () => Promise<void>,
): Promise<void> {
  const controller = new AbortController();
  const options = { timeout: TIMEOUT_MS, signal: controller.signal };
  const holderOfA = await holdEverywhere(younger, 'crossed:a', servers.length);
  const holderOfB = await holdEverywhere(older, 'crossed:b', servers.length);
  try {
    const taking = inBackground(older.mutex(['crossed:a', 'crossed:b']).acquire(options));
    for (const server of servers) await queueOn(server, 'crossed:a');
    // Each process estimates the masters' clocks, so two waits that begin together could be put in either order.
    await new Promise((resolve) => setTimeout(resolve, 1_100));
    void inBackground(younger.mutex(['crossed:b', 'crossed:c']).acquire(options));
    await Promise.all(servers.map((server) => reserveForWaiter(server, 'crossed:b')));
    await whileReserved?.();
    const notifiers = await Promise.all(servers.map((server) => reserveForWaiter(server, 'crossed:a')));
    await Promise.all(notifiers.map((notify) => notify()));
    await (await promptly(taking, 'the older list has both keys')).release();
  } finally {
    controller.abort();
    await Promise.all([holderOfA.release(), holderOfB.release()]);
  }
}
