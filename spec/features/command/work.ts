import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';

/** A folder with a worker script, `./work`, which logs what happens to it and runs until it is told to finish. */
export interface WorkFolder {
  readonly path: string;
  /** What the workers have logged so far: `begin`, `end`, and the names of the signals that they received. */
  logged(): readonly string[];
  /** Whether any worker is still running. */
  isWorking(): boolean;
  /** Tells the workers to finish. */
  finish(): void;
  begun(count?: number): Promise<void>;
}

const WORK = `#!/bin/sh
echo $$ >> pids
for name in INT TERM HUP WINCH; do trap "echo $name >> log; [ -e stubborn ] || exit 0" $name; done
echo begin >> log
until [ -e go ] || [ ! -e work ]; do sleep 0.05; done
echo end >> log
`;

/** Call this in the body of a suite. Each test gets a fresh folder to run its commands in. */
export function useWork(): WorkFolder {
  let path = '';
  const read = (name: string): readonly string[] => readFileSync(join(path, name), 'utf8').split('\n').filter(Boolean);
  const isRunning = (pid: string): boolean => {
    // A zombie is still listed until its parent reaps it, but its size is 0.
    const { stdout } = spawnSync('ps', ['-o', 'vsz=', '-p', pid], { encoding: 'utf8' });
    return Number(stdout) > 0;
  };
  beforeEach('create the folder', () => {
    path = mkdtempSync(join(tmpdir(), 'redlock-work-'));
    writeFileSync(join(path, 'work'), WORK, { mode: 0o755 });
    for (const name of ['log', 'pids']) writeFileSync(join(path, name), '', { mode: 0o666 });
  });
  afterEach('kill the workers and remove the folder', () => {
    for (const pid of read('pids').filter(isRunning)) process.kill(Number(pid), 'SIGKILL');
    removeFolder(path);
  });
  const logged = (): readonly string[] => read('log');
  return {
    get path() {
      return path;
    },
    logged,
    isWorking: () => read('pids').some(isRunning),
    finish: () => writeFileSync(join(path, 'go'), ''),
    begun: (count = 1) =>
      until(() => logged().filter((word) => word === 'begin').length >= count, 'the workers have started', PATIENT_MS),
  };
}
