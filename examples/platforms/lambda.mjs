/**
 * A serverless function, with the signature of AWS Lambda. The `RedisLock` is created outside the handler and never closed, so
 * later invocations in the same process reuse its connection.
 *
 * - Await `withLock` before you return. The platform freezes the process between invocations, and a frozen process can neither
 *   renew nor release a lock.
 * - Make the work idempotent. If the lock is lost while the callback runs, `withLock` throws `LOCK_LOST` although the charge may
 *   have succeeded, and the platform may then retry the invocation, as after any error of the work. The callback's result is in
 *   `error.result`.
 * - If this function is the only client of several masters, use a call that may wait, and not `tryAcquire` or `timeout: 0`. It can
 *   restore a restarted master only while a call is waiting.
 * - A connection may die during a freeze. The next call replaces it, so give that call a `timeout` of a few seconds.
 * - Keep the TTL short. If the platform kills the function, other invocations wait until the lock expires.
 * - Use an `async` handler. With a callback, Lambda by default waits for an empty event loop, which the open connection prevents.
 * - Each concurrent instance of the function has its own connections, so `maxclients` must allow for your peak concurrency.
 */
import { isRefusal, RedisLock } from 'pip-services4-redlock-node';

const lock = new RedisLock(process.env.REDIS_URL ?? 'redis://127.0.0.1:6381');

/** Stands in for your work. */
const charge = async (orderId) => `charged ${orderId}`;

export async function handler({ orderId }, context) {
  const maxHold = context.getRemainingTimeInMillis();
  const mutex = lock.mutex(`orders/${orderId}`, { ttl: 10_000, timeout: 2_000, maxHold });
  try {
    return { statusCode: 200, body: await mutex.withLock(() => charge(orderId)) };
  } catch (error) {
    if (isRefusal(error, 'LOCK_TIMEOUT')) return { statusCode: 409 };
    if (isRefusal(error)) return { statusCode: 503 };
    throw error;
  }
}
