/**
 * What a shutdown does for stdout and stderr. Nothing here may run before the signal: the first use of `process.stdout`
 * makes a pipe non-blocking, and `writeSync` would then write only a part of a large text.
 */
import { errorMonitor } from 'node:events';
import type { Writable } from 'node:stream';
import { settlesWithin } from '../../runtime/sleep';
import { waitUntilWritten } from './waitUntilWritten';

/** The errors of a write to a pipe or a socket whose reader has gone. */
const READER_IS_GONE: ReadonlySet<unknown> = new Set(['EPIPE', 'ECONNRESET']);

const outputStreams = (): readonly Writable[] => [process.stdout, process.stderr];

const ignore = (): void => {};

/**
 * Ctrl+C also ends the reader of a pipe, such as `tee`, so the next log line would cut all work off with EPIPE. Any
 * other error, such as a full disk, keeps its usual effect, or work whose output is lost would seem to have succeeded.
 */
export function tolerateMissingReaders(): void {
  for (const stream of outputStreams()) {
    stream.on(errorMonitor, ({ code }: NodeJS.ErrnoException) => {
      if (READER_IS_GONE.has(code)) stream.once('error', ignore);
    });
  }
}

/**
 * Gives the readers time to take the remaining output. The application's timers keep running meanwhile, and may fail on
 * what `cleanUp` has closed. That must not turn a finished shutdown into a failure.
 */
export async function flushOutput(limitMs: number): Promise<void> {
  process.on('uncaughtException', ignore);
  await settlesWithin(waitUntilWritten(outputStreams()), limitMs);
  process.off('uncaughtException', ignore);
}
