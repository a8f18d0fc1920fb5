/**
 * Runs each program named on the command line against temporary masters, in an empty working directory. A program gets the
 * URI of a master as its argument.
 *
 * - `--output TEXT` is for the README's example, and says what it must print. Each `127.0.0.1:PORT` in it is replaced by the
 *   address of a temporary master. Other programs must print `held: true`.
 * - `--enable-source-maps` is passed to Node.js.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { startMasters } from '../../support/masters';

const TIMEOUT_MS = 30_000;
const ADDRESS = /127\.0\.0\.1:\d+/g;

const { values, positionals: programs } = parseArgs({
  options: { output: { type: 'string' }, 'enable-source-maps': { type: 'boolean' } },
  allowPositionals: true,
});

async function runProgram(program: string): Promise<void> {
  const text = readFileSync(program, 'utf8');
  const addresses = values.output === undefined ? [] : [...new Set(text.match(ADDRESS))];
  const masters = await startMasters(Math.max(1, addresses.length));
  try {
    const uris = masters.map(({ uri }) => uri);
    const replace = (address: string): string => new URL(uris[addresses.indexOf(address)] ?? '').host;
    if (addresses.length > 0) writeFileSync(program, text.replace(ADDRESS, replace));
    const args = [...(values['enable-source-maps'] ? ['--enable-source-maps'] : []), program, ...uris.slice(0, 1)];
    const cwd = mkdtempSync(join(dirname(program), 'cwd-'));
    const options = { cwd, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
    const { stdout } = await promisify(execFile)(process.execPath, args, options);
    if (stdout !== (values.output ?? 'held: true\n')) throw new Error(`${program} printed ${JSON.stringify(stdout)}`);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

async function runPrograms(): Promise<void> {
  for (const program of programs) await runProgram(program);
}

void runPrograms();
