/** Keeps secrets out of the log when a credential function, a credential store or discovery fails. */

/** The errors of `JSON.parse`, `js-yaml` and `yaml`. They quote their input, which here is probably the secret. */
const PARSER_ERRORS: readonly unknown[] = ['SyntaxError', 'YAMLException', 'YAMLParseError'];

/**
 * Returns a substitute for the error of a parser, and for an error that wraps one. Any other is returned unchanged,
 * because the log may be the only place that tells an operator why the lock does not open.
 */
export function loggableError<T>(error: T): T | Error {
  const { name, message, cause } = (error ?? {}) as Partial<Error> & { readonly cause?: Partial<Error> | null };
  const found = [name, cause?.name].find((candidate) => PARSER_ERRORS.includes(candidate));
  if (found === undefined) return error;
  // A wrapper's own words may be the only hint at the remedy. Its cause is left out, because loggers print that too.
  if (found !== name && !String(message).includes(cause?.message ?? '')) return new Error(message);
  return new Error(`A source of credentials or addresses has thrown a ${found}, whose text may contain a secret`);
}
