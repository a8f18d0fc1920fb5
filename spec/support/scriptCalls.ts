/** Counts the script calls in what a client writes to its socket. One command may carry several: see `ScriptGroup`. */
import { GUARD_KEY } from '../../lib/protocol/constants';
import { ACQUIRE_MUTEX } from '../../lib/protocol/lockKinds';
import { RELEASE } from '../../lib/protocol/release';

const EVALSHA = '\r\nevalsha\r\n';
const GROUP_STARTS = [ACQUIRE_MUTEX, RELEASE].map(
  ({ sha }) => `${EVALSHA}$40\r\n${sha}\r\n$1\r\n1\r\n$${GUARD_KEY.length}\r\n${GUARD_KEY}\r\n`,
);

/** The name, the SHA-1, the number of keys, the guard record, the size of a call, and the admission proof. */
const SHARED_WORDS = 6;

/** Reports each EVALSHA with its number of calls. It allocates little, because the benchmark counts heap bytes. */
export function forEachScript(text: string, onScript: (callCount: number) => void): void {
  for (let at = text.indexOf(EVALSHA); at >= 0; at = text.indexOf(EVALSHA, at + 1)) {
    const start = GROUP_STARTS.find((each) => text.startsWith(each, at));
    if (start === undefined) {
      onScript(1);
      continue;
    }
    const numberAt = (index: number): number => parseInt(text.slice(index, index + 10), 10);
    const wordCount = numberAt(text.lastIndexOf('*', at) + 1);
    onScript((wordCount - SHARED_WORDS) / numberAt(text.indexOf('\n', at + start.length) + 1));
  }
}
