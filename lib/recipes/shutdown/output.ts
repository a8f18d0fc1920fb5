import { errorMonitor } from 'node:events';
import type { Writable } from 'node:stream';
import { stallSafeTimer } from '../../runtime/Timer';

/**
 * Keeps a failed write to stdout or stderr from ending the process during the shutdown. Ctrl+C also ends the reader of
 * a pipe, such as `tee`, so the next log line would cut all work off with EPIPE.
 *
 * Without a shutdown, an unhandled error still ends the process, as `node script | head` expects.
 */
export function ignoreErrorsOnceStopping(stream: Writable, stopping: AbortSignal): void {
  // A busy process can fail to write before its event loop has read the signal, so the decision has to wait for that.
  function throwUnlessStopping(error: Error): void {
    stallSafeTimer(0, () => {
      if (!stopping.aborted) throw error;
    });
  }
  // The console handles some of its own errors, but only if the stream has no listener of `error`.
  stream.on(errorMonitor, () => {
    if (stream.listenerCount('error') === 0) stream.once('error', throwUnlessStopping);
  });
}
