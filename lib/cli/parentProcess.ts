/**
 * Reconstructs what `redlock` inherited from its parent, so that the job can run as if the parent had started it.
 *
 * Node changes several things at startup: it resets ignored signals, raises the limit on open files, and stops open
 * files from being inherited. The original state is not recorded anywhere, so the functions here have to infer it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, fstatSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { isatty } from 'node:tty';
import { ignoresHangup, readFileLimits } from './procfs';

/** Higher descriptors are left alone. Node does not hide them, so the job inherits them anyway. */
const MAX_DESCRIPTOR = 1_023;

/**
 * Whether the job should stay in the terminal's session and process group, so that it can prompt for a password and be
 * suspended with Ctrl+Z. Under `nohup` it should not, because it has to outlive the terminal. Without `/proc` it
 * cannot, because a session of its own is then the only way to tell its processes from others.
 */
export const isAtTerminal = (): boolean =>
  existsSync('/proc/self/stat') && !isUnderNohup() && [0, 1, 2].some((fd) => isatty(fd));

/** Whether `nohup` started this process, or the script that runs it. */
export function isUnderNohup(): boolean {
  // A shell sets `_` to the program that it starts, and `nohup` does not change the variable when it runs `redlock`.
  return ignoresHangup(process.ppid) || /(?:^|\/)nohup$/.test(process.env['_'] ?? '');
}

/**
 * Lowers the soft limit on open files to that of the parent. The job would otherwise inherit Node's raised limit, which
 * slows down programs that close every possible descriptor, and breaks those that use `select`. This does nothing
 * without `/proc` and `prlimit`.
 */
export function restoreFileLimit(): void {
  const [soft, hard] = readFileLimits('self');
  const [parentSoft, parentHard] = readFileLimits(process.ppid);
  // If the hard limits differ, the limits were set for this process in particular, and the parent's do not apply.
  if (parentSoft === undefined || hard !== parentHard || Number(parentSoft) >= Number(soft)) return;
  spawnSync('prlimit', ['--pid', String(process.pid), `--nofile=${parentSoft}:`], { stdio: 'ignore' });
}

/**
 * Lists the descriptors above 2 that came from the parent, as in `redlock run ... 3> report.txt`. Call it before this
 * process opens a file or a connection, because any descriptor that is not recognisably Node's counts as inherited.
 */
export function inheritedDescriptors(): readonly number[] {
  const open = openDescriptors();
  // Node opens its event queue first and gets the lowest free number, so all lower descriptors were already open.
  const firstOwnIndex = open.findIndex(({ stat }) => isKernelObject(stat));
  // Node holds both ends of its internal pipes. A pipe that is also on stdout, as after `7>&1`, is the parent's.
  const isOwnPipe = (pipe: Stats): boolean => {
    const ends = open.filter(({ stat }) => stat.isFIFO() && stat.ino === pipe.ino);
    // After `5< <(command)`, the same end is open twice. The mode of its link shows whether an end reads or writes.
    const modes = new Set(ends.map(({ fd }) => lstatSync(`/dev/fd/${fd}`).mode));
    return pipe.isFIFO() && ends.length === 2 && modes.size === 2 && ends.every(({ fd }) => fd > 2);
  };
  return open
    .filter(({ stat }, index) => index < firstOwnIndex || !(isKernelObject(stat) || isOwnPipe(stat)))
    .map(({ fd }) => fd)
    .filter((fd) => fd > 2);
}

/** The open descriptors of this process, in ascending order. */
function openDescriptors(): readonly { readonly fd: number; readonly stat: Stats }[] {
  return readdirSync('/dev/fd')
    .map(Number)
    .filter((fd) => fd <= MAX_DESCRIPTOR)
    .sort((a, b) => a - b)
    .flatMap((fd) => {
      try {
        return [{ fd, stat: fstatSync(fd) }];
      } catch {
        // This was the descriptor that `readdirSync` used, and it is closed by now.
        return [];
      }
    });
}

/** Whether the descriptor has no file type, like the epoll and eventfd objects of Node's event loop. */
const isKernelObject = (stat: Stats): boolean =>
  !(stat.isFile() || stat.isDirectory() || stat.isCharacterDevice() || stat.isBlockDevice()) &&
  !(stat.isSocket() || stat.isFIFO());
