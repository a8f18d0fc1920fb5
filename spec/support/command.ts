import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { convertProcessSignalToExitCode } from 'node:util';
import { onProcessExit } from './onProcessExit';
import type { Master } from './Master';
import { bundle } from './typescript';

/** The program and the arguments that start `redlock` with generous timeouts. */
export const REDLOCK = [process.execPath, bundle(join(__dirname, 'patientRedlock.ts'))];

/** The result of a process. If a signal terminated it, the code is 128 plus the signal's number, as in a shell. */
export interface Ended {
  readonly code: number | null;
  readonly output: string;
  readonly errors: string;
}

interface Started {
  readonly child: ChildProcess;
  /** Resolves to the exit code. Background processes may still be running at that point. */
  readonly exited: Promise<number | null>;
  /** Resolves once every process has closed stdout and stderr. */
  readonly ended: Promise<Ended>;
}

/** Shorter than the timeout of a spec, so that the error can name the process that did not exit. */
const LIMIT_MS = 200_000;

/** Formats masters for `REDLOCK_CONNECTIONS`. */
export function urisOf(masters: readonly Master[]): string {
  return masters.map(({ host, port }) => `redis://${host}:${port}`).join();
}

/**
 * Call this in the body of a suite. Returns a function that starts `redlock` or another program. A process that is still
 * running after a test is killed.
 *
 * @param timeouts the timeouts that have to expire in these tests. The others stay generous.
 */
export function useCommand(
  uris: () => string,
  timeouts: { readonly node_timeout?: number; readonly connect_timeout?: number } = {},
): (args: readonly string[], connections?: string, program?: readonly string[]) => Started {
  const running: { readonly child: ChildProcess; readonly limit: NodeJS.Timeout }[] = [];
  afterEach('kill the remaining processes', () => {
    for (const { child, limit } of running.splice(0)) {
      clearTimeout(limit);
      child.kill('SIGKILL');
    }
  });
  return (args, connections = uris(), program = REDLOCK) => {
    // Under `nohup npm test`, the inherited `_` would tell every command that `nohup` has started it.
    const env = {
      ...process.env,
      _: undefined,
      REDLOCK_CONNECTIONS: connections,
      NODE_NO_WARNINGS: '1',
      SPEC_TIMEOUTS: JSON.stringify(timeouts),
    };
    const [file = '', ...before] = program;
    const child = spawn(file, [...before, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    const unhook = onProcessExit(() => child.kill('SIGKILL'));
    const printed = { output: '', errors: '' };
    child.stdout.setEncoding('utf8').on('data', (text: string) => (printed.output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (printed.errors += text));
    const exitCodeOf = (code: number | null, signal: NodeJS.Signals | null): number | null =>
      signal === null ? code : convertProcessSignalToExitCode(signal);
    const exited = new Promise<number | null>((resolve) => {
      child.once('exit', (code, signal) => resolve(exitCodeOf(code, signal)));
    });
    const ended = new Promise<Ended>((resolve, reject) => {
      const limit = setTimeout(() => {
        const what =
          child.exitCode === null && child.signalCode === null ? 'it is still running' : 'its output is still open';
        reject(new Error(`did not finish within ${LIMIT_MS} ms, because ${what}: ${[...before, ...args].join(' ')}`));
      }, LIMIT_MS);
      running.push({ child, limit });
      child.once('close', (code, signal) => {
        clearTimeout(limit);
        unhook();
        resolve({ code: exitCodeOf(code, signal), ...printed });
      });
    });
    return { child, exited, ended };
  };
}
