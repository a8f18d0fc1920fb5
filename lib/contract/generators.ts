/** Refuses generators as work under a lock. Their body runs only when they are iterated, which is after the release. */
import { types } from 'node:util';
import type { ContextLike } from './Context';
import { badOptionError } from './errors';

/** Unlike `util.types.isGeneratorFunction`, the tag also shows a function that is bound or behind a proxy. */
export function rejectGenerator(context: ContextLike, callback: unknown, call: string): void {
  if (Object.prototype.toString.call(callback).endsWith('GeneratorFunction]')) throw generatorError(context, call);
}

/** Returns the result of a callback, unless it is a generator, as that of `() => exportRows()` may be. */
export function rejectReturnedGenerator<T>(context: ContextLike, result: T, call: string): T {
  if (types.isGeneratorObject(result)) throw generatorError(context, call);
  return result;
}

function generatorError(context: ContextLike, call: string): Error {
  return badOptionError(
    context,
    `${call}() would not run the body of a generator function under the lock. Iterate over the generator in an async ` +
      'callback, or let it acquire a lease and release that in a finally block',
  );
}
