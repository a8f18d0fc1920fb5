/** Measures the cost of one attempt on a key that another instance holds. */
import { Redis } from 'ioredis';
import Redlock, { ExecutionError } from 'redlock';
import type { RedisLock } from '../lib';
import type { Master } from '../spec/support/Master';
import { bareRefused } from './bareCommands';
import { openLock } from './contenders';
import { interleaved, ratioOf, sequential, type Contender } from './measure';

const KEY = 'bench:refused';
const TTL_MS = 60_000;
const ROUNDS = 30;
const BARE = 'bare SET NX PX';
const REDLOCK = 'redlock alone';

export async function benchRefused(masters: readonly Master[]): Promise<void> {
  const holder = await holdBusyKey(masters);
  const contenders = await Promise.all([refusedLibrary(masters), refusedRedlock(masters), bareRefused(masters, KEY)]);
  try {
    const figures = await interleaved(contenders, ROUNDS, BARE, (contender) => sequential(contender, 100));
    console.log('\n  one attempt on a busy lock, µs');
    for (const result of figures) {
      const ratios = [REDLOCK, BARE].map(
        (name) => `${ratioOf(result, figures, name).toFixed(2).padStart(6)} x ${name}`,
      );
      console.log(`    ${result.name.padEnd(16)}${result.value.toFixed(0).padStart(8)}${ratios.join('')}`);
    }
  } finally {
    await Promise.all(contenders.map((contender) => contender.close()));
    await holder.close('bench');
  }
}

/** Opens the instance that holds the key during the measurement. */
export async function holdBusyKey(masters: readonly Master[], version?: string): Promise<RedisLock> {
  const holder = await openLock(masters, version);
  if (!(await holder.tryAcquireLock('bench', KEY, TTL_MS))) throw new Error(`${KEY} was not granted`);
  return holder;
}

export async function refusedLibrary(masters: readonly Master[], version?: string): Promise<Contender> {
  const lock = await openLock(masters, version);
  return {
    name: 'this library',
    pair: async () => mustBeRefused(!(await lock.tryAcquireLock('bench', KEY, TTL_MS))),
    close: () => lock.close('bench'),
  };
}

async function refusedRedlock(masters: readonly Master[]): Promise<Contender> {
  const clients = masters.map(({ host, port }) => new Redis({ host, port }));
  const redlock = new Redlock(clients as never, { retryCount: 0 });
  return {
    name: REDLOCK,
    pair: async () => {
      const error: unknown = await redlock.acquire([KEY], TTL_MS).catch((reason: unknown) => reason);
      mustBeRefused(error instanceof ExecutionError);
    },
    close: () => closeAll(clients),
  };
}

function mustBeRefused(isRefused: boolean): void {
  if (!isRefused) throw new Error(`${KEY} was granted although it is held`);
}

async function closeAll(clients: readonly Redis[]): Promise<void> {
  await Promise.all(clients.map((client) => client.quit()));
}
