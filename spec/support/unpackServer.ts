import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findServerBinary } from './serverBinary';

const SCRIPT = join(__dirname, 'unpackServer.sh');
const FOLDER = join(__dirname, '..', '..', 'node_modules', '.cache', 'redis');

/** All masters of a process share one attempt, so that a failed download is not repeated for each of them. */
let unpacking: Promise<string | null> | undefined;

/**
 * Unpacks the distribution's redis-server into `node_modules`, unless it is there already. The progress and the errors of
 * apt-get go to stderr.
 *
 * @returns the path of the server, or null on a system other than Debian or Ubuntu
 * @throws Error if the download fails
 */
export function unpackServer(): Promise<string | null> {
  return (unpacking ??= unpack());
}

async function unpack(): Promise<string | null> {
  const unpacked = findServerBinary(FOLDER);
  if (unpacked !== null || !isDebian()) return unpacked;
  const script = spawn('sh', [SCRIPT, FOLDER], { stdio: ['ignore', 2, 2] });
  await once(script, 'exit');
  if (script.exitCode !== 0)
    throw new Error(`the download of redis-server ended with ${script.exitCode ?? script.signalCode}`);
  return findServerBinary(FOLDER);
}

function isDebian(): boolean {
  try {
    return /^ID(_LIKE)?=.*\b(debian|ubuntu)\b/m.test(readFileSync('/etc/os-release', 'utf8'));
  } catch {
    return false;
  }
}
