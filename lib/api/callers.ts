/**
 * Tells the requests of one process apart for `releaseLock`, which gets only a key and a context. Pip.Services gives an
 * HTTP request a context of its own, but a trace id only if the client has sent one.
 */
import { type ContextLike, traceIdOf } from '../contract/Context';

/** Any other context without a trace id may have been made for the release alone, and so names nobody. */
const acquiringContexts = new WeakSet<object>();

/** Call this before the attempt, because a caller whose acquire fails may release too. */
export function registerCaller(context: ContextLike): unknown {
  if (typeof context === 'object' && context !== null) acquiringContexts.add(context);
  return callerOf(context);
}

/** The trace id, or else a context that has been used to acquire a lock. Undefined if the caller could be anybody. */
export function callerOf(context: ContextLike): unknown {
  return traceIdOf(context) ?? (acquiringContexts.has(context as object) ? context : undefined);
}
