/** The APIs that `--cpu` compares, behind one interface and with equal retry settings. */
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { RedisLock } from '../../../lib';
import DropIn from '../../../lib/redlock';
import type { Endpoint } from '../../support/MasterConnection';
import { Random } from '../../support/Random';
import { PATIENT_MS } from '../../support/until';
import type { Burst, ClientName } from './bursts';
import { BURST_LIMIT_MS } from './verdict';

/** These are the defaults of `redlock`. */
const RETRY_DELAY_MS = 200;
const RETRY_JITTER_MS = 100;

/** Runs `work` under a lock. Rejects if the lock is not acquired, or is lost. */
export type Call = (keys: string[], work: () => Promise<void>) => Promise<void>;

export async function openClient(name: ClientName, masters: readonly Endpoint[], burst: Burst): Promise<Call> {
  switch (name) {
    case 'redlock':
      return redlockCall(Redlock, masters, burst);
    case 'drop-in':
      return redlockCall(DropIn as unknown as typeof Redlock, masters, burst);
    case 'facade':
      return facadeCall(await openLock(masters, burst), burst);
    case 'withLock': {
      const lock = await openLock(masters, burst);
      return (keys, work) => lock.mutex(keys, { ttl: burst.ttlMs }).withLock(work);
    }
  }
}

function redlockCall(Class: typeof Redlock, masters: readonly Endpoint[], burst: Burst): Call {
  const { retries, ttlMs, holdMs, delaySpreadMs, notify } = burst;
  const random = new Random(1);
  const clients = masters.map(({ host, port }) => new Redis({ host, port }));
  const redlock = new Class(clients, {
    ...(!notify && { options: { notify } }),
    retryCount: retries,
    retryDelay: RETRY_DELAY_MS,
    retryJitter: RETRY_JITTER_MS,
    // All APIs renew after a third of the TTL.
    automaticExtensionThreshold: (2 * ttlMs) / 3,
  });
  if (holdMs > ttlMs)
    return (keys, work) => redlock.using(keys, ttlMs, (signal) => work().then(() => signal.throwIfAborted()));
  return async (keys, work) => {
    const retryDelay = RETRY_DELAY_MS + Math.round(random.between(-0.5, 0.5) * delaySpreadMs);
    const lock = await redlock.acquire(keys, ttlMs, { retryDelay });
    await work();
    await lock.release();
  };
}

function facadeCall(lock: RedisLock, { ttlMs, holdMs }: Burst): Call {
  // The facade requires a timeout. `redlock` has none, so this one must not end a call that is only slow.
  const timeoutMs = BURST_LIMIT_MS;
  return async (keys, work) => {
    // `acquireLock` neither renews nor takes a list.
    if (holdMs > ttlMs || keys.length > 1) return lock.withLock(null, keys, ttlMs, { timeout: timeoutMs }, work);
    const [key = ''] = keys;
    await lock.acquireLock(null, key, ttlMs, timeoutMs);
    await work();
    await lock.releaseLock(null, key);
  };
}

async function openLock(connections: readonly Endpoint[], { retries, notify }: Burst): Promise<RedisLock> {
  const options = {
    retries,
    notify,
    retry_timeout: RETRY_DELAY_MS,
    retry_jitter: RETRY_JITTER_MS,
    connect_timeout: PATIENT_MS,
  };
  const lock = new RedisLock({ connections, options });
  await lock.open(null);
  return lock;
}
