/**
 * How a lock describes itself to assertion libraries.
 *
 * Chai, Vitest and `object-inspect` describe an object by calling its method `inspect`, even for some assertions that
 * hold. Ours would connect to Redis, and nobody would handle its rejection. Chai and Vitest prefer the method
 * {@link CHAI_INSPECT}, and `object-inspect` prefers Node's `inspect.custom`, so a class with `inspect` needs both.
 */

export const CHAI_INSPECT: unique symbol = Symbol.for('chai/inspect');

/** The result of {@link CHAI_INSPECT}. It must be a string, because Chai would go on to describe an object. */
export function describeByClass(value: object): string {
  return `${value.constructor.name} {}`;
}

/**
 * The result of `inspect.custom`. The object itself asks for the usual output, which includes the fields of a subclass.
 * Early versions of Bun would call the method again until the stack overflows.
 */
export function describeAsUsual(value: object): object | string {
  return process.versions['bun'] === undefined ? value : describeByClass(value);
}
