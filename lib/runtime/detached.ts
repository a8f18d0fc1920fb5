/**
 * Runs background work outside the async context of the request that happens to start it.
 *
 * Timers and sockets inherit the `AsyncLocalStorage` stores of the code that creates them, and tracing tools use those
 * stores to find the current trace. Connections, heartbeats and renewals serve all requests. If they inherited the
 * context of the first one, its trace would collect every later command, with the keys of other requests.
 */

import { AsyncResource } from 'node:async_hooks';

/**
 * `jest --detectOpenHandles` reports every async resource that is still alive, unless its `hasRef` says that it does
 * not keep the process running. Users could not close this one, since it lives as long as the module.
 */
class BackgroundScope extends AsyncResource {
  hasRef(): boolean {
    return false;
  }
}

/** Node has no way to create an empty context, so the one in which the library was loaded stands in for it. */
const backgroundScope = new BackgroundScope('RedisLockBackground');

/** Calls `work` at once. Whatever it starts does not inherit the caller's context, but the caller keeps its own. */
export function runDetached<Args extends unknown[], T>(work: (...args: Args) => T, ...args: Args): T {
  return backgroundScope.runInAsyncScope(work, undefined, ...args);
}
