/**
 * The names of the members of `Lock` that only this library uses.
 *
 * They are symbols because applications extend `RedisLock`. The type declarations omit internal members, so a subclass
 * with a field named `closing` would compile, and then overwrite the member at run time.
 */

export const LIFECYCLE = Symbol('lifecycle');
export const SESSION_FOR_CALL = Symbol('sessionForCall');
export const OPTIONS = Symbol('options');
export const CLOSING = Symbol('closing');
export const OBSERVER = Symbol('observer');
