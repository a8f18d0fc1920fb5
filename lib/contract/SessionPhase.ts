/**
 * How far `close` has come. It passes through these in order, and skips the ones in the middle if nobody needs them.
 *
 * - `draining`: the holders may finish their work, and only the calls that they need are served.
 * - `interrupting`: the holders' signals have fired. They may still make single attempts, but no call may wait.
 */
export type SessionPhase = 'open' | 'draining' | 'interrupting' | 'closed';

/** Whether `close` is waiting for the current holders. */
export const awaitsHolders = (phase: SessionPhase): boolean => phase === 'draining' || phase === 'interrupting';
