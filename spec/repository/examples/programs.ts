/** Finds the example files, and the programs that they are for. */
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export const ROOT = join(__dirname, '../../..');

/** Debian keeps PostgreSQL's server programs off the PATH, in a folder for each version. */
const POSTGRESQL = '/usr/lib/postgresql';

/** @throws Error if the program is not installed, because a check that is skipped would hide a broken example */
export function findProgram(name: string, debianPackage: string): string {
  const versions = existsSync(POSTGRESQL) ? readdirSync(POSTGRESQL) : [];
  const folders = [
    ...(process.env['PATH'] ?? '').split(delimiter),
    ...versions.map((version) => join(POSTGRESQL, version, 'bin')),
  ];
  const found = folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
  if (found !== undefined) return found;
  throw new Error(`check:examples needs ${name} on the PATH. On Debian or Ubuntu, install ${debianPackage}.`);
}
