import type { AcquireCall } from '../AcquireCall';
import { LinePlace } from './LinePlace';

/**
 * Gives a call a place in the line of each of its keys. Without that, a burst of calls that want one key but share no
 * local queue would all poll the masters at once.
 *
 * @returns null if the call needs no place, because its local queue already orders it, or because it may not wait
 */
export function joinLines({ session, request, redisKeys, budget, waiter }: AcquireCall): LinePlace | null {
  const { bypassesLocalQueue = false, holderClaimMs } = request.waitPolicy;
  if (request.keys.length === 1 && !bypassesLocalQueue) return null;
  if (!budget.canRetry) return null;
  const lines = session.localQueues.keyLines.linesFor(redisKeys, budget.options.retryTimeoutMs);
  return new LinePlace(lines, waiter, budget.createdMs, holderClaimMs);
}
