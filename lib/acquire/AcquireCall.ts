import type { AcquireRequest } from './AcquireRequest';
import type { AcquireSession } from './AcquireSession';
import type { Cancellation } from './Cancellation';
import type { LocalWaiter } from './queues/LocalQueue';
import type { CallBudget } from './retries/CallBudget';

/** What the waits and the attempts of one acquire call have in common. */
export interface AcquireCall {
  readonly session: AcquireSession;
  readonly request: AcquireRequest;
  /** The names of the request's keys in Redis, in sorted order. */
  readonly redisKeys: readonly string[];
  /** Decides when the call gives up. */
  readonly budget: CallBudget;
  /** The call's entry in its local queue. Between attempts, the call is woken through this entry. */
  readonly waiter: LocalWaiter;
  /** The call sleeps through this object, so that its signal and `close` end the sleep. */
  readonly cancellation: Cancellation;
}
