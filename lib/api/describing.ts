/**
 * How a lock describes itself to assertion libraries.
 *
 * Chai, Vitest and `object-inspect` describe an object by calling its method `inspect`, even for some assertions that
 * hold. Ours would connect to Redis, and nobody would handle its rejection. Chai and Vitest prefer the method
 * {@link CHAI_INSPECT}, and `object-inspect` prefers Node's `inspect.custom`, so a class with `inspect` needs both.
 * The latter returns the object itself, which asks for the usual output, including the fields of a subclass.
 */

export const CHAI_INSPECT: unique symbol = Symbol.for('chai/inspect');

/** The result of {@link CHAI_INSPECT}. It must be a string, because Chai would go on to describe an object. */
export function describeByClass(value: object): string {
  return `${value.constructor.name} {}`;
}
