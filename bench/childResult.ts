/** Receives what a child process of the benchmark reports. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { forkTypescript } from '../spec/support/typescript';

/** Runs a file with one argument in JSON, and returns its only message once it has exited. */
export async function resultOf<T>(file: string, argument: unknown): Promise<T> {
  const child = forkTypescript(file, [JSON.stringify(argument)]);
  const [result] = await Promise.all([nextMessage<T>(child), once(child, 'exit')]);
  return result;
}

/** Rejects if the child ends without a message, which would otherwise hang the benchmark. */
export function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const onDisconnect = (): void => reject(new Error('a process of the benchmark has ended without a result'));
    child.once('disconnect', onDisconnect);
    child.once('message', (message) => {
      child.off('disconnect', onDisconnect);
      resolve(message as T);
    });
  });
}
