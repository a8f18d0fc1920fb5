/**
 * Redis glob patterns, as SCAN and KEYS understand them, for a `memory://` master.
 *
 * Redis matches bytes, so `?` stands for only a part of a character such as `é`. It also accepts every pattern: a range
 * may be reversed, a class may be empty or lack its `]`, and a backslash at the end stands for itself.
 */

/** One element of a pattern: a class, with its negation and its members, or else one byte, which may be escaped. */
const ELEMENT = /\[(\^?)((?:\\.|[^\]]-.|[^\]])*)\]?|\\?(.)/gs;

/** One member of a class: an escaped byte, a range, or any other byte. */
const MEMBER = /\\(.)|(.)-(.)|(.)/gs;

/** A star, or a test for one byte. */
type Element = '*' | ((byte: string) => boolean);

/** Returns a function that says whether a key matches the pattern. */
export function globMatcher(pattern: string): (key: string) => boolean {
  const elements = [...bytesOf(pattern).matchAll(ELEMENT)].map(parseElement);
  return (key) => matchesElements(elements, bytesOf(key));
}

/** A string with one character for each byte of the text's UTF-8 encoding. */
function bytesOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}

function parseElement([source, negation, members, literal]: RegExpMatchArray): Element {
  if (source === '*') return '*';
  if (source === '?') return () => true;
  if (members === undefined) return (byte) => byte === literal;
  const ranges = [...members.matchAll(MEMBER)].map(([, escaped, from, to, single]) =>
    [from ?? escaped ?? single, to ?? escaped ?? single].sort(),
  );
  return (byte) => ranges.some(([low = '', high = '']) => low <= byte && byte <= high) !== (negation === '^');
}

/** A regular expression would be shorter, but could take exponential time for a pattern with many stars. */
function matchesElements(elements: readonly Element[], bytes: string): boolean {
  // The lengths of the prefixes of the key that the elements so far can match, in ascending order.
  let lengths = [0];
  for (const element of elements) {
    const [shortest] = lengths;
    if (shortest === undefined) return false;
    lengths =
      element === '*'
        ? Array.from({ length: bytes.length + 1 - shortest }, (_, extra) => shortest + extra)
        : lengths
            .filter((length) => length < bytes.length && element(bytes.charAt(length)))
            .map((length) => length + 1);
  }
  return lengths.includes(bytes.length);
}
