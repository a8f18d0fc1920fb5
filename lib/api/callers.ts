/**
 * Tells the requests of one process apart for `releaseLock`, which gets only a key and a context. Pip.Services gives an
 * HTTP request a context of its own, but a trace id only if the client has sent one.
 */
import { type ContextLike, traceIdOf } from '../contract/Context';

/** Any other context without a trace id may have been made for the release alone, and so names nobody. */
const acquiringContexts = new WeakSet<object>();

/** Like {@link callerOf}, for an acquire. Call it before the attempt, because a caller who fails may release too. */
export function registerCaller(context: ContextLike): unknown {
  const caller = callerOf(context);
  if (caller !== undefined || typeof context !== 'object' || context === null) return caller;
  acquiringContexts.add(context);
  return context;
}

/** The trace id, or else a context that has been used to acquire a lock. Undefined if the caller could be anybody. */
export function callerOf(context: ContextLike): unknown {
  return traceIdOf(context) ?? (acquiringContexts.has(context as object) ? context : undefined);
}
