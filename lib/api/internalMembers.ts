/**
 * The names of the members of `Lock` that only this library uses.
 *
 * They are symbols because applications extend `RedisLock`. The type declarations omit internal members, so a subclass
 * with a field named `closing` would compile, and then overwrite the member at run time.
 *
 * A recipe may get a lock from another copy of the package. That lock has them too, unless it is of another release.
 */
import { sharedSymbol } from '../contract/copies';

export const STATE: unique symbol = sharedSymbol('state') as never;
export const LIFECYCLE: unique symbol = sharedSymbol('lifecycle') as never;
