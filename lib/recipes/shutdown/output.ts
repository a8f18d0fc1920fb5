/**
 * What a shutdown does for stdout and stderr. It must not be the first to use them while work is running. That makes a
 * pipe non-blocking, so `writeSync`, and a child process that has inherited the pipe, would fail with EAGAIN.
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
  onceInUse('stdout', 1, tolerateMissingReader);
  onceInUse('stderr', 2, tolerateMissingReader);
}

function tolerateMissingReader(stream: Writable): void {
  stream.on(errorMonitor, ({ code }: NodeJS.ErrnoException) => {
    if (!READER_IS_GONE.has(code)) return;
    stream.once('error', ignore);
    // What was lost may have been data.
    if ((stream as { fd?: number }).fd === 1) process.exitCode ||= 1;
  });
}

/** Node.js creates each stream in a getter, and only its list of handles shows whether that has run for a pipe. */
function onceInUse(name: 'stdout' | 'stderr', fd: number, use: (stream: Writable) => void): void {
  const descriptor = Object.getOwnPropertyDescriptor(process, name);
  const handles = (process as { _getActiveHandles?(): readonly { fd?: number }[] })._getActiveHandles?.() ?? [];
  if (descriptor?.get === undefined || handles.some((handle) => handle.fd === fd)) return use(process[name]);
  const get = (): Writable => {
    Object.defineProperty(process, name, descriptor);
    use(process[name]);
    return process[name];
  };
  Object.defineProperty(process, name, { ...descriptor, get });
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
