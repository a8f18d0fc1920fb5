import { type ChildProcess, spawnSync } from 'node:child_process';
import { PATIENT_MS, until } from '../../support/until';

/** Waits until the watchdog has started its polling subshell, which happens a moment after the job starts. */
export function untilWatched({ pid }: Pick<ChildProcess, 'pid'>): Promise<void> {
  const isPolling = (): boolean => {
    const { stdout } = spawnSync('ps', ['-Aww', '-o', 'pid=', '-o', 'ppid=', '-o', 'args='], { encoding: 'utf8' });
    const shells = [...stdout.matchAll(/^ *(\d+) +(\d+) .*is_in_tree/gm)].map(([, id, parent]) => ({ id, parent }));
    return shells.some(({ id, parent }) => parent === `${pid}` && shells.some((other) => other.parent === id));
  };
  return until(isPolling, 'the watchdog is polling', PATIENT_MS);
}
