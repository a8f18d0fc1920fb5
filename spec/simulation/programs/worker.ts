/** Runs the tasks that it is sent. It needs a process of its own, because it replaces time and sockets. */
import { replacePlatform } from '../replacePlatform';
import { compareDropIn } from './compareDropIn';
import { dropInPrograms } from './dropInPrograms';
import { LockProgramRun } from './LockProgramRun';
import { lockPrograms } from './lockPrograms';
import { compareRetries } from './retryTable';
import { search, type Search } from './search';

const TASKS = {
  compareRetries,
  searchLockPrograms: (range: Search) => search(lockPrograms, (program) => new LockProgramRun(program).run(), range),
  searchDropInPrograms: (range: Search) => search(dropInPrograms, compareDropIn, range),
};

export type Tasks = typeof TASKS;

const { setImmediate: realSetImmediate } = globalThis;
replacePlatform();

process.on('message', ([name, argument]: [keyof Tasks, never]) => {
  realSetImmediate(() => process.send?.(TASKS[name](argument)));
});
