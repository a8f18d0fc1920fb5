/** The keys that the chaos workers lock. */

/** The prefix of every lock key, which distinguishes the locks from other data on a master. */
export const KEY_PREFIX = 'chaos:';

/** The keys that all workers contend for. */
export const CONTENDED: readonly string[] = ['red', 'green', 'blue'];

/**
 * The prefix of keys that only one worker uses. The worker's name and a counter follow it. These keys have a TTL that
 * outlasts the run, so that an orphaned lock is still there to be found at the end.
 */
export const PROBE = 'probe:';
