/**
 * What a shutdown does for stdout and stderr. It must not be the first to use them while work is running. That makes a
 * pipe non-blocking, so `writeSync`, and a child process that has inherited the pipe, would fail with EAGAIN.
 */
import { errorMonitor } from 'node:events';
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { settlesWithin } from '../../runtime/sleep';
import { waitUntilWritten } from './waitUntilWritten';

/** The errors of a write to a pipe or a socket whose reader has gone. */
const READER_IS_GONE: ReadonlySet<unknown> = new Set(['EPIPE', 'ECONNRESET']);

const STDOUT_FD = 1;
const STDERR_FD = 2;

const outputStreams = (): readonly Writable[] => [process.stdout, process.stderr];

const ignore = (): void => {};

/**
 * Ctrl+C also ends the reader of a pipe, such as `tee`, so the next log line would cut all work off with EPIPE. Any
 * other error, such as a full disk, keeps its usual effect, or work whose output is lost would seem to have succeeded.
 */
export function tolerateMissingReaders(): void {
  if (!('bun' in process.versions || 'deno' in process.versions)) return watchSocketErrors();
  // The streams of these runtimes are not sockets, and adding a listener leaves the pipe as it is.
  for (const stream of outputStreams()) stream.on(errorMonitor, (error: Error) => tolerateMissingReader(stream, error));
}

/**
 * Node.js creates a pipe's stream at the first read of `process.stdout`, and has no public way to tell whether that has
 * happened. So the stream cannot be given a listener. But it is a socket, whose errors all pass through `destroy`.
 */
function watchSocketErrors(): void {
  const destroy = Reflect.get(Socket.prototype, 'destroy');
  Socket.prototype.destroy = function (this: Socket, ...args: Parameters<Socket['destroy']>): Socket {
    tolerateMissingReader(this, args[0]);
    return destroy.apply(this, args);
  };
}

/** Must be called before the stream emits the error. It has no effect on a stream other than stdout and stderr. */
function tolerateMissingReader(stream: Writable & { readonly fd?: number }, error?: NodeJS.ErrnoException): void {
  if (!READER_IS_GONE.has(error?.code)) return;
  if (stream.fd === STDOUT_FD || stream.fd === STDERR_FD) stream.once('error', ignore);
  // Unlike stderr, stdout may carry the result of the work.
  if (stream.fd === STDOUT_FD) process.exitCode ||= 1;
}

/**
 * Gives the readers time to take the remaining output. The application's timers keep running meanwhile, and may fail on
 * what `cleanUp` has closed. That must not turn a finished shutdown into a failure.
 */
export async function flushOutput(limitMs: number): Promise<void> {
  process.on('uncaughtException', ignore);
  await settlesWithin(waitUntilWritten(outputStreams()), limitMs);
  process.off('uncaughtException', ignore);
  // A write that has just failed would report its error only after the exit.
  if (process.stdout.errored) process.exitCode ||= 1;
}
