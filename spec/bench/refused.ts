/** Measures the cost of one attempt on a key that another instance holds. */
import type { RedisLock } from '../../lib';
import type { Master } from '../support/Master';
import { openLock } from './contenders';
import type { Contender } from './measure';

const KEY = 'bench:refused';
const TTL_MS = 60_000;

/** Opens the instance that holds the key during the measurement. */
export async function holdBusyKey(masters: readonly Master[], version: string): Promise<RedisLock> {
  const holder = await openLock(masters, version);
  if (!(await holder.tryAcquireLock('bench', KEY, TTL_MS))) throw new Error(`${KEY} was not granted`);
  return holder;
}

export async function refusedLibrary(masters: readonly Master[], version: string): Promise<Contender> {
  const lock = await openLock(masters, version);
  return {
    name: 'this library',
    pair: async () => {
      if (await lock.tryAcquireLock('bench', KEY, TTL_MS)) throw new Error(`${KEY} was granted although it is held`);
    },
    close: () => lock.close('bench'),
  };
}
