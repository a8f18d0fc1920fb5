/**
 * What a shutdown does for stdout and stderr. It must not be the first to use them while work is running. That makes a
 * pipe non-blocking, so `writeSync`, and a child process that has inherited the pipe, would fail with EAGAIN.
 */
import { Stream } from 'node:stream';
import { settlesWithin } from '../../runtime/sleep';
import { waitUntilWritten } from './waitUntilWritten';

/** The errors of a write to a pipe or a socket whose reader has gone. */
const READER_IS_GONE: ReadonlySet<unknown> = new Set(['EPIPE', 'ECONNRESET']);

const STDOUT_FD = 1;
const STDERR_FD = 2;

type OutputStream = Stream & { readonly fd?: number };
type Emit = (this: OutputStream, ...args: unknown[]) => boolean;

const ignore = (): void => {};

/**
 * Ctrl+C also ends the reader of a pipe, such as `tee`, so the next log line would cut all work off with EPIPE. Any
 * other error, such as a full disk, keeps its usual effect, or work whose output is lost would seem to have succeeded.
 *
 * The first read of `process.stdout` creates the stream, and no public function tells whether that has happened. So the
 * stream cannot be given a listener in advance, and gets one from its inherited `emit`, just before the error.
 */
export function tolerateMissingReaders(): void {
  const prototype = Stream.prototype as { emit: Emit };
  const { emit } = prototype;
  prototype.emit = function (this: OutputStream, ...args: unknown[]): boolean {
    if (args[0] === 'error') tolerateMissingReader(this, args[1] as NodeJS.ErrnoException | undefined);
    return emit.apply(this, args);
  };
}

/** Has no effect on a stream other than stdout and stderr. */
function tolerateMissingReader(stream: OutputStream, error: NodeJS.ErrnoException | undefined): void {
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
  await settlesWithin(waitUntilWritten([process.stdout, process.stderr]), limitMs);
  process.off('uncaughtException', ignore);
  // A write that has just failed would report its error only after the exit.
  if (process.stdout.errored) process.exitCode ||= 1;
}
