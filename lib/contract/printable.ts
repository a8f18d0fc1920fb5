/** Escapes user-supplied text for logs, error messages and terminals. */

/**
 * Escapes control characters, bidirectional characters, and the line and paragraph separators of Unicode. Otherwise a
 * key with a line break could forge a log line, and one with an escape sequence could control the terminal.
 */
export function printable(key: string): string {
  return key.replaceAll(
    /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
    (code) => `\\u${code.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** A {@link printable} key in quotation marks. */
export const quoteKey = (key: string): string => printable(JSON.stringify(key));
