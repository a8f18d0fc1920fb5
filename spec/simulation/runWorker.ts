import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { bundle } from '../support/typescript';

/**
 * Runs simulations in a child process, because they replace time and sockets for the whole process.
 *
 * @param task a task of `worker.ts`, with its arguments
 * @returns the exit code of the child
 */
export function runWorker(
  task: readonly string[],
  onMessage: (message: WorkerMessage) => void,
): Promise<number | null> {
  const child = spawn(process.execPath, [LARGE_YOUNG_GENERATION, bundle(WORKER), ...task], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  createInterface(child.stdout).on('line', (line) => onMessage(JSON.parse(line) as WorkerMessage));
  return new Promise((resolve) => child.once('close', resolve));
}

/** A simulation allocates many short-lived objects, and Node's default would have them collected far more often. */
const LARGE_YOUNG_GENERATION = '--max-semi-space-size=64';

const WORKER = join(__dirname, 'worker.ts');

export interface WorkerProgress {
  readonly seeds: number;
  /** How many of the schedules so far have each topic. See `schedule/topics.ts`. */
  readonly topics: Readonly<Record<string, number>>;
  readonly cpuMs: number;
}

/** A result from the worker. A violation is sent as text, and null means that there was none. */
export type WorkerMessage =
  | ({ readonly kind: 'progress' } & WorkerProgress)
  | { readonly kind: 'violation'; readonly seed: number; readonly violation: string }
  /** The seeds that produced each kind of violation in a mix. */
  | {
      readonly kind: 'mix';
      readonly mix: string;
      readonly seeds: Readonly<Record<string, readonly number[]>>;
      readonly cpuMs: number;
    }
  /** The first seed that exposes a deliberate fault, or the last one tried if none does. */
  | { readonly kind: 'fault'; readonly name: string; readonly seed: number; readonly violation: string | null }
  /** The result of the same schedule without the fault. */
  | { readonly kind: 'without fault'; readonly name: string; readonly violation: string | null }
  /** How many of the seeds expose a deliberate fault. */
  | { readonly kind: 'fault count'; readonly name: string; readonly seeds: number; readonly found: number }
  /** The result of a hand-written schedule. */
  | { readonly kind: 'named'; readonly name: string; readonly violation: string | null };
