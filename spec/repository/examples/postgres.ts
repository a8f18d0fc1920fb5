/** A PostgreSQL server for the examples that need one. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Pool } from 'pg';
import { onProcessExit } from '../../support/onProcessExit';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';
import { findProgram, ROOT } from './programs';

/** PostgreSQL refuses to run as root, so root runs it as the user `nobody`. */
const ACCOUNT = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};

/** Starts a server that listens only on a socket in the folder. */
function startPostgres(folder: string): ChildProcess {
  const options = { ...ACCOUNT, cwd: folder, env: { ...process.env, LC_ALL: 'C' }, stdio: 'pipe' } as const;
  const initArgs = ['--pgdata=data', '--username=example', '--auth=trust', '--no-locale', '--no-sync'];
  execFileSync(findProgram('initdb', 'postgresql'), initArgs, options);
  const args = ['-D', 'data', '-k', folder, '-p', '5432', '-c', 'listen_addresses=', '-c', 'fsync=off'];
  return spawn(findProgram('postgres', 'postgresql'), args, { ...options, stdio: 'ignore' });
}

/** Call this in the body of a suite. It runs a server with the table that the example's comment creates. */
export function usePostgres(example: string): Pool {
  const folder = mkdtempSync(join(tmpdir(), 'postgres-'));
  onProcessExit(() => removeFolder(folder));
  const db = new Pool({ host: folder, port: 5432, user: 'example', database: 'postgres' });
  let server: ChildProcess | undefined;

  before(async () => {
    if ('uid' in ACCOUNT) chmodSync(folder, 0o703);
    server = startPostgres(folder);
    onProcessExit(() => server?.kill('SIGQUIT'));
    await until(async () => (await db.query('SELECT 1')).rowCount === 1, 'PostgreSQL responds', PATIENT_MS);
    await db.query(/CREATE TABLE .*;/.exec(readFileSync(join(ROOT, example), 'utf8'))?.[0] ?? '');
  });
  after(async () => {
    await db.end();
    if (server?.kill('SIGTERM')) await once(server, 'exit');
  });
  return db;
}
