/**
 * The names of the members of `Lock` that only this library uses.
 *
 * They are symbols because applications extend `RedisLock`. The type declarations omit internal members, so a subclass
 * with a field named `closing` would compile, and then overwrite the member at run time.
 *
 * A recipe may get a lock from another copy of the package. That lock has these members too, unless it is of another
 * version.
 */
import { sharedSymbol } from '../contract/copies';

export const LIFECYCLE: unique symbol = sharedSymbol('lifecycle') as never;
export const SESSION_FOR_CALL: unique symbol = sharedSymbol('sessionForCall') as never;
export const OPTIONS: unique symbol = sharedSymbol('options') as never;
export const CLOSING: unique symbol = sharedSymbol('closing') as never;
export const OBSERVER: unique symbol = sharedSymbol('observer') as never;
