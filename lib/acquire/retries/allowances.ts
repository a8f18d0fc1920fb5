/** How much time a retry may take, apart from its delay, if a call counts that retry without sending it. */

/** The time that each attempt may take on average before it costs the call a retry. A longer attempt is a stall. */
export const ATTEMPT_ALLOWANCE_MS = 100;

/** The same for a busy process. With `redlock`, each retry of a burst then waits for those of all other calls. */
export const BUSY_ALLOWANCE_MS = 300;
