/** Runs contract.mjs in a child process, and kills or restarts its first master when it asks. */
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { onProcessExit } from '../../support/onProcessExit';
import type { Master } from '../../support/Master';

const TIMEOUT_MS = 90_000;
/** How long the process may take to exit after its last line. */
const MAX_EXIT_MS = 5_000;

type Program = ChildProcessByStdio<null, Readable, null>;

export interface Outcome {
  /** What the program printed: its runtime, its completed steps and its requests. */
  readonly lines: readonly string[];
  /** Why the run failed, or null if it passed. */
  readonly failure: string | null;
}

/** Serves the program's requests, and returns its lines with the time of the last one. */
async function follow(program: Program, master: Master): Promise<{ lines: readonly string[]; lastMs: number }> {
  const lines: string[] = [];
  let lastMs = performance.now();
  for await (const line of createInterface({ input: program.stdout })) {
    lines.push(line);
    lastMs = performance.now();
    if (line === '  now kill a master') await master.kill();
    if (line === '  now restart it without its data') await master.restartEmpty();
  }
  return { lines, lastMs };
}

async function outcomeOf(program: Program, master: Master): Promise<Outcome> {
  const [{ lines, lastMs }, [code, signal]] = await Promise.all([
    follow(program, master),
    once(program, 'close') as Promise<[number | null, string | null]>,
  ]);
  const after = `after '${lines.at(-1)?.trim() ?? ''}'`;
  const idleMs = performance.now() - lastMs;
  const failures = [
    [signal !== null, `killed by ${signal} ${after}; the time limit is ${TIMEOUT_MS} ms`],
    [code !== 0, `exit code ${code} ${after}`],
    // Some runtimes exit with 0 when a promise can never settle.
    [lines.at(-1) !== '  done', `exited early ${after}`],
    [idleMs > MAX_EXIT_MS, `kept running for ${Math.round(idleMs)} ms after it was done`],
  ] as const;
  return { lines, failure: failures.find(([isTrue]) => isTrue)?.[1] ?? null };
}

/** The second parameter is the command and its arguments. The URIs of the masters are appended to them. */
export async function followContract(
  cwd: string,
  [command = '', ...args]: readonly string[],
  master: Master,
  uris: readonly string[],
): Promise<Outcome> {
  const program = spawn(command, [...args, ...uris], {
    cwd,
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const unhook = onProcessExit(() => void program.kill('SIGKILL'));
  try {
    return await outcomeOf(program, master);
  } finally {
    program.kill('SIGKILL');
    unhook();
  }
}
