import type { Mutant } from '../Mutant';

/** Bugs in waiting for a lock and in closing, which ordinary calls meet without any fault of a master. */
export const CALL_MUTANTS: readonly Mutant[] = [
  {
    bug: 'a second close returns while a holder is still working',
    file: 'lib/api/Lifecycle.ts',
    text: "if (state.kind === 'closing') return state.closed;",
    replacement: "if (state.kind === 'closing') return;",
    spec: 'spec/lifecycle/close-callbacks.spec.ts',
    title: 'delays a second close too',
  },
  {
    bug: 'a call that gives up takes the other calls of its process out of the wait queue',
    file: 'lib/acquire/AcquireLoop.ts',
    text: 'if (queue.first === null) this.session.releaseListener.leaveWaitQueues(',
    replacement: 'this.session.releaseListener.leaveWaitQueues(',
    spec: 'spec/waiting/wake.spec.ts',
    title: 'stays in the wait queue when a later call of its instance gives up',
  },
  {
    bug: "a waiter behind another library's lock expects a notification, and stops polling",
    file: 'lib/storage/lua/acquireMutex.lua',
    text: 'willNotify and position or -1',
    replacement: 'position',
    spec: 'spec/waiting/wait-queues.spec.ts',
    title: 'gives no position while another library holds the lock',
  },
];
