import type { Writable } from 'node:stream';
import { settlesWithin, sleep } from '../../runtime/sleep';

/** A reader that has stalled must not use up the deadline. */
const WRITE_LIMIT_MS = 1_000;

/** A stream reports the end of its backlog only to the callback of a write, and one that has ended accepts no write. */
const WRITE_POLL_MS = 5;

/**
 * Waits for at most a second until the operating system has taken what was written to the streams. The exit of the
 * process, or the `destroy` of a socket, would drop the rest.
 */
export async function waitUntilWritten(streams: readonly Writable[]): Promise<void> {
  async function poll(): Promise<void> {
    while (streams.some((stream) => stream.writableLength > 0)) await sleep(WRITE_POLL_MS);
  }
  await settlesWithin(poll(), WRITE_LIMIT_MS);
}
