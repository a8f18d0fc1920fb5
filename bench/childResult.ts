/** Receives what a child process of the benchmark reports. */
import { Child } from '../spec/support/Child';

/** Runs a file with one argument in JSON, and returns its only message once it has exited. */
export async function resultOf<T>(file: string, argument: unknown): Promise<T> {
  const child = new Child(file, [JSON.stringify(argument)]);
  const [result] = await Promise.all([child.nextMessage<T>(), child.exited]);
  return result;
}
