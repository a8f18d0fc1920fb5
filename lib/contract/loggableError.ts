/** Keeps secrets out of the log when a credential function, a credential store or discovery fails. */
import { isLockError } from './ErrorCode';

/** A class name or a code, such as `SyntaxError`, `ENOENT` or 403. */
const isLabel = (value: unknown): boolean =>
  typeof value === 'number' || (typeof value === 'string' && /^\w{1,60}$/.test(value));

/**
 * Returns a substitute for any error of the application. Its message may quote a command line, an address or the input
 * of a parser, and its fields may hold a request with its headers. The caller still gets the original.
 */
export function loggableError(error: unknown): Error {
  if (isLockError(error)) return error;
  const { name, code, constructor } = (error ?? {}) as Partial<Record<'name' | 'code' | 'constructor', unknown>>;
  // Most subclasses of `Error` do not set a name of their own.
  const className = name === 'Error' && typeof constructor === 'function' ? constructor.name : name;
  const labels = [...new Set([className, code])].filter(isLabel).join(' ');
  const problem = `A source of credentials or addresses has thrown ${labels || 'a value'}`;
  return new Error(`${problem}, whose text may contain a secret. To see it, log it in that source`);
}
