/**
 * The entry point `pip-services4-redlock-node/redlock`: a drop-in replacement for version 5 of the `redlock` package,
 * with the same export names. The class is also exported by name, as it is in the fork `@sesamecare-oss/redlock`.
 */
import type { RedisClient } from './index';

export {
  ExecutionError,
  Redlock,
  Redlock as default,
  RedlockLock as Lock,
  ResourceLockedError,
  type ExecutionResult,
  type ExecutionStats,
  type RedlockAbortSignal,
  type RedlockSettings as Settings,
} from './index';

/**
 * The vote of one client. No method returns it; it exists so that code that imports it from `redlock` still compiles.
 */
export type ClientExecutionResult =
  { client: RedisClient; vote: 'for'; value: number } | { client: RedisClient; vote: 'against'; error: Error };
