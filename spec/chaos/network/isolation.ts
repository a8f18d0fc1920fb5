/** Runs a program as the first process of private namespaces. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { onProcessExit } from '../../support/onProcessExit';

/** The longest scenario takes three minutes. */
const TIME_LIMIT_MS = 600_000;

/**
 * In these namespaces, a run cannot affect the machine's network or another run. The kernel removes its interfaces,
 * rules and processes when the first process ends, even if that process is killed.
 */
const UNSHARE_ARGS = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

const ownNetwork = (): string => readlinkSync('/proc/self/ns/net');

/**
 * @param nodeArgs the arguments with which Node.js runs a program that calls {@link serveIsolated}
 * @returns whether the program ran to its end
 */
export async function runIsolated(nodeArgs: readonly string[], parameters: object): Promise<boolean> {
  const program = [process.execPath, ...nodeArgs, JSON.stringify(parameters), ownNetwork()];
  const child = spawn('unshare', [...UNSHARE_ARGS, ...program], {
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: TIME_LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  onProcessExit(() => child.kill('SIGKILL'));
  await once(child, 'exit');
  if (child.killed) console.error(`The scenario did not finish within ${TIME_LIMIT_MS / 1000} s.`);
  else if (child.exitCode !== 0) console.error('The scenario could not be run.');
  return child.exitCode === 0;
}

/** Calls `main` with the parameters of {@link runIsolated}, and exits. The kernel then ends all other processes. */
export function serveIsolated(main: (parameters: never) => Promise<void>): void {
  const [parameters = '', outerNetwork = ownNetwork()] = process.argv.slice(2);
  if (process.pid !== 1 || ownNetwork() === outerNetwork) {
    throw new Error('This program changes the network, and must be started by "npm run chaos:network".');
  }
  main(JSON.parse(parameters) as never).then(
    () => process.exit(0),
    (error: unknown) => {
      console.error(error);
      process.exit(1);
    },
  );
}
