/**
 * The entry point `pip-services4-redlock-node/redlock`: a drop-in replacement for version 5 of the `redlock` package,
 * with the same export names.
 */
import type { RedisClient } from './index';

export {
  ExecutionError,
  Redlock as default,
  RedlockLock as Lock,
  ResourceLockedError,
  type ExecutionResult,
  type ExecutionStats,
  type RedlockAbortSignal,
  type RedlockSettings as Settings,
} from './index';

/** The vote of one client. No method returns it; it exists so that code that imports it from `redlock` still compiles. */
export type ClientExecutionResult =
  { client: RedisClient; vote: 'for'; value: number } | { client: RedisClient; vote: 'against'; error: Error };
