/** Runs the tasks that it is sent. It needs a process of its own, because it replaces time and sockets. */
import { replacePlatform } from '../replacePlatform';
import { compareRetries } from './retryTable';

const TASKS = { compareRetries };

export type Tasks = typeof TASKS;

const { setImmediate: realSetImmediate } = globalThis;
replacePlatform();

process.on('message', ([name, argument]: [keyof Tasks, never]) => {
  realSetImmediate(() => process.send?.(TASKS[name](argument)));
});
