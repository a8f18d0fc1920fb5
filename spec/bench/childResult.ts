/** Receives what a child process of the benchmark reports. */
import type { ForkOptions } from 'node:child_process';
import { Child } from '../support/Child';

/** Runs a file with one argument in JSON, and returns its only message once it has exited. */
export async function resultOf<T>(file: string, argument: unknown, options: ForkOptions = {}): Promise<T> {
  const child = new Child(file, [JSON.stringify(argument)], options);
  const [result] = await Promise.all([child.nextMessage<T>(), child.exited]);
  return result;
}
