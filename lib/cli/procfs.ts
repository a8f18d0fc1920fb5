/** Reads facts about processes from Linux's `/proc`. On systems without it, such as macOS, nothing is found. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

export interface ProcessInfo {
  readonly pid: number;
  readonly name: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In clock ticks since boot. */
  readonly startedAt: number;
}

/**
 * Returns the text of a file under `/proc`, or an empty string if it cannot be read, as after the process has exited.
 */
export function readProcFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1');
  } catch {
    return '';
  }
}

/** Returns null if the process has exited. */
export function readProcess(pid: string): ProcessInfo | null {
  // The file looks like `12 (name) S 1 34 56 ...`. The name can contain any character, including parentheses.
  const [, name = '', rest = ''] = /\((.*)\) (.*)/s.exec(readProcFile(`${pid}/stat`)) ?? [];
  const fields = rest.split(' ');
  const [state = '', parent = '', group = '', session = ''] = fields;
  // A zombie counts as exited. In many containers, process 1 never reaps orphans, so a zombie would hold the lock
  // forever.
  if (state === '' || state === 'Z' || state === 'X') return null;
  return { pid: Number(pid), name, parent: +parent, group: +group, session: +session, startedAt: Number(fields[19]) };
}

/** Lists the running processes, parents before their children. PIDs wrap around, so the order is by start time. */
export function listProcesses(): readonly ProcessInfo[] {
  if (!existsSync('/proc/self')) return [];
  return readdirSync('/proc')
    .flatMap((name) => (/^\d+$/.test(name) ? (readProcess(name) ?? []) : []))
    .sort((a, b) => a.startedAt - b.startedAt);
}

/** Whether the process ignores SIGHUP. */
export const ignoresHangup = (pid: number): boolean => hasHangupBit(pid, 'SigIgn');

/** Whether the process has a handler for SIGHUP. */
export const handlesHangup = (pid: number): boolean => hasHangupBit(pid, 'SigCgt');

/** The masks are hexadecimal and SIGHUP is their lowest bit, so it is set if the last digit is odd. */
function hasHangupBit(pid: number, mask: 'SigIgn' | 'SigCgt'): boolean {
  return new RegExp(`^${mask}:.*[13579bdf]$`, 'm').test(readProcFile(`${pid}/status`));
}

/** Returns the soft and the hard limit on open files, or an empty list if they are unknown. */
export function readFileLimits(pid: number | 'self'): readonly string[] {
  return /^Max open files\s+(\d+)\s+(\d+)/m.exec(readProcFile(`${pid}/limits`))?.slice(1) ?? [];
}
