/** An error reply of a master. */
export class ReplyError extends Error {
  override readonly name = 'ReplyError';
}

/** One reply, and the position of the next one. */
export interface Parsed {
  readonly value: unknown;
  readonly end: number;
}

/** Encodes a command as RESP, an array of bulk strings. */
export function encodeCommand(args: readonly (string | number)[]): Buffer {
  const parts = args.map(String).map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`);
  return Buffer.from(`*${parts.length}\r\n${parts.join('')}`);
}

/**
 * Reads one RESP2 reply from `bytes` at `start`. An error reply becomes a {@link ReplyError} as a value.
 *
 * @returns null while the reply is incomplete
 */
export function parseReply(bytes: Buffer, start = 0): Parsed | null {
  const lineEnd = bytes.indexOf('\r\n', start);
  if (lineEnd < 0) return null;
  const line = bytes.toString('utf8', start + 1, lineEnd);
  const end = lineEnd + 2;
  const type = String.fromCharCode(bytes[start] ?? 0);
  switch (type) {
    case '+':
      return { value: line, end };
    case '-':
      return { value: new ReplyError(line), end };
    case ':':
      return { value: Number(line), end };
    case '$':
      return parseBulk(bytes, Number(line), end);
    case '*':
      return parseArray(bytes, Number(line), end);
    default:
      throw new Error(`not a RESP2 reply: ${JSON.stringify(type + line)}`);
  }
}

function parseBulk(bytes: Buffer, length: number, start: number): Parsed | null {
  if (length < 0) return { value: null, end: start };
  const end = start + length + 2;
  return bytes.length < end ? null : { value: bytes.toString('utf8', start, end - 2), end };
}

function parseArray(bytes: Buffer, length: number, start: number): Parsed | null {
  if (length < 0) return { value: null, end: start };
  const value: unknown[] = [];
  let end = start;
  while (value.length < length) {
    const item = parseReply(bytes, end);
    if (!item) return null;
    value.push(item.value);
    end = item.end;
  }
  return { value, end };
}

/** Returns the offset after the RESP2 or RESP3 reply that starts at `start`, or null if the reply is incomplete. */
export function replyEnd(bytes: Buffer, start: number): number | null {
  const lineEnd = bytes.indexOf('\r\n', start);
  if (lineEnd < 0) return null;
  const type = String.fromCharCode(bytes[start] ?? 0);
  const afterLine = lineEnd + 2;
  const size = Number(bytes.toString('latin1', start + 1, lineEnd));
  if ('$!='.includes(type)) {
    const end = size < 0 ? afterLine : afterLine + size + 2;
    return end <= bytes.length ? end : null;
  }
  if (!'*~>%|'.includes(type)) return afterLine;
  // A map has two elements per entry. An attribute is a map followed by the reply that it annotates.
  const parts = type === '%' ? 2 * size : type === '|' ? 2 * size + 1 : size;
  let end: number | null = afterLine;
  for (let remaining = parts; remaining > 0 && end !== null; remaining -= 1) end = replyEnd(bytes, end);
  return end;
}
