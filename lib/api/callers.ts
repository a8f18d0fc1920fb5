/**
 * Tells the requests of one process apart for `releaseLock`, which gets only a key and a context. Trace ids are not
 * enough: Pip.Services gives an HTTP request none unless the client has sent one, and gives all ticks of a timer the
 * same. But each request or tick has a context object of its own.
 */
import { type ContextLike, traceIdOf } from '../contract/Context';
import type { Caller } from '../lease/KeyBindings';
import { checkKey } from './arguments/checkKeys';

/** A context may last as long as the process, so its oldest keys are forgotten. For those, its trace id decides. */
const MAX_KEYS_PER_CONTEXT = 1_000;

/** The keys that each context has asked for. Any other context may have been made for the release alone. */
const keysByContext = new WeakMap<object, Set<string>>();

/** Like {@link callerOf}, for an acquire. Call it before the attempt, because a caller who fails may release too. */
export function registerCaller(context: ContextLike, key: string): Caller {
  if (typeof context === 'object' && context !== null) {
    // An oversized key would otherwise stay in memory for as long as the context, although the acquire refuses it.
    checkKey(context, key);
    const keys = keysByContext.get(context) ?? new Set<string>();
    // A set keeps the order of insertion, so this makes the key the newest.
    keys.delete(key);
    keys.add(key);
    if (keys.size > MAX_KEYS_PER_CONTEXT) keys.delete(keys.values().next().value as string);
    keysByContext.set(context, keys);
  }
  return callerOf(context, key);
}

export function callerOf(context: ContextLike, key: string): Caller {
  const keys = keysByContext.get(context as object);
  return {
    name: traceIdOf(context) ?? (keys === undefined ? undefined : context),
    context: keys?.has(key) === true ? context : undefined,
  };
}
