/** Gives a server a disk like a network volume, on which each fsync takes the same time, and no CPU time. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onProcessExit } from '../support/onProcessExit';
import { removeFolder } from '../support/removeFolder';

/** The titles of the table name this time. */
const FSYNC_MS = 1;

/** Returns the environment of such a server, or null without Linux or a C compiler. */
export function ordinaryDisk(fsyncMs = FSYNC_MS): Readonly<Record<string, string>> | null {
  if (process.platform !== 'linux') return null;
  const folder = mkdtempSync(join(tmpdir(), 'disk-'));
  onProcessExit(() => removeFolder(folder));
  const library = join(folder, 'disk.so');
  const input = `#include <unistd.h>\nint fdatasync(int file) { return usleep(${fsyncMs * 1000}); }\n`;
  const { status } = spawnSync('cc', ['-shared', '-fPIC', '-x', 'c', '-o', library, '-'], { input });
  return status === 0 ? { LD_PRELOAD: library } : null;
}
