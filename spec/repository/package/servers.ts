/**
 * `npm run check:servers`: runs the contract and the server cases against several servers, and prints a table.
 *
 * Each argument is either a Debian release, whose servers are checked in addition to the one that the specs use, or the path
 * of a server binary.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { aclTextFor } from '../../support/aclFile';
import { serverBinary } from '../../support/masterSource';
import { onProcessExit } from '../../support/onProcessExit';
import { RedisServer } from '../../support/RedisServer';
import { removeFolder } from '../../support/removeFolder';
import { followContract } from './followContract';
import { CASES } from './serverCases';

const ROOT = join(__dirname, '../../..');
const RELEASES = ['bullseye', 'bookworm', 'trixie', 'sid'];
/** How many servers are checked at a time. */
const CONCURRENCY = 2;
const DOWNLOAD_TIMEOUT_MS = 600_000;

interface Row {
  readonly name: string;
  readonly passed: readonly string[];
  readonly failures: readonly string[];
}

/** For example `redis 7.0.15`. */
function nameOf(binary: string): string {
  const text = execFileSync(binary, ['--version'], { encoding: 'utf8' });
  const [, program = binary, version = ''] = /^(\w+) server v=([\d.]+)/.exec(text) ?? [];
  return `${program.toLowerCase()} ${version}`;
}

/** Server arguments for the user `app` of the example ACL file, with access to the contract's keys. */
function userFor(binary: string): readonly string[] {
  const rules = /^user app (.*)$/m.exec(aclTextFor(binary))?.[1] ?? '';
  return ['--user', 'app', ...rules.split(' '), '>secret', '~contract/*', '~redlock:*'];
}

async function runContract(binary: string): Promise<Row> {
  const name = nameOf(binary);
  const servers = await Promise.all([1, 2, 3].map(() => RedisServer.start({ binary, args: userFor(binary) })));
  try {
    const uris = servers.map(({ host, port }) => `redis://app:secret@${host}:${port}`);
    const command = [process.execPath, '--no-warnings', 'spec/repository/package/contract.mjs'];
    const { lines, failure } = await followContract(ROOT, command, servers[0] as RedisServer, uris);
    const passed = lines.flatMap((line) => /^ {2}(?!now |done$)(.+)/.exec(line)?.[1] ?? []);
    return { name, passed, failures: failure === null ? [] : [`${name}: ${failure}`] };
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

async function check(binary: string): Promise<Row> {
  const { name, ...contract } = await runContract(binary);
  const passed = [...contract.passed];
  const failures = [...contract.failures];
  for (const [title, run] of Object.entries(CASES)) {
    const server = await RedisServer.start({ binary });
    try {
      await run(server, binary);
      passed.push(title);
    } catch (error) {
      failures.push(`${name}, ${title}: ${(error as Error).message}`);
    } finally {
      await server.stop();
    }
  }
  return { name, passed, failures };
}

function print(rows: readonly Row[]): void {
  const titles = [...new Set(rows.flatMap(({ passed }) => passed))];
  const width = Math.max(...rows.map(({ name }) => name.length));
  console.log([''.padEnd(width), ...titles].join(' | '));
  for (const { name, passed } of rows) {
    const cells = titles.map((title) => (passed.includes(title) ? 'ok' : 'FAILS').padEnd(title.length));
    console.log([name.padEnd(width), ...cells].join(' | '));
  }
  for (const failure of rows.flatMap(({ failures }) => failures)) console.log(failure);
}

/**
 * Downloads the servers of these Debian releases, and returns their start scripts.
 *
 * @throws Error unless it got all of them. The script gives the reasons on stderr
 */
function getServers(folder: string, releases: readonly string[]): readonly string[] {
  const script = join(__dirname, 'getServers.sh');
  const { stdout, status, error } = spawnSync('bash', [script, folder, ...releases], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: DOWNLOAD_TIMEOUT_MS,
  });
  if (status !== 0) throw new Error(`could not get all servers of ${releases.join(', ')}`, { cause: error });
  return stdout.split('\n').filter((line) => line !== '');
}

async function checkServers(requested: readonly string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'servers-'));
  onProcessExit(() => removeFolder(folder));
  const isFile = (argument: string): boolean => argument.includes('/');
  const releases = requested.length === 0 ? RELEASES : requested.filter((argument) => !isFile(argument));
  const local = requested.some(isFile) ? requested.filter(isFile) : [await serverBinary()];
  const binaries = [...local, ...(releases.length > 0 ? getServers(folder, releases) : [])];
  const pending = [...new Map(binaries.map((binary) => [nameOf(binary), binary])).values()];
  const rows: Row[] = [];
  const checkPending = async (): Promise<void> => {
    for (let binary = pending.shift(); binary !== undefined; binary = pending.shift()) rows.push(await check(binary));
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, checkPending));
  print(rows.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })));
  if (rows.some(({ failures }) => failures.length > 0)) process.exitCode = 1;
}

// The cases provoke failures on purpose, so the library's warnings would only be noise.
process.removeAllListeners('warning');
checkServers(process.argv.slice(2)).catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
