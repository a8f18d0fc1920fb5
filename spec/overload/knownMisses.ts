/**
 * The cells that do not recover in time, which docs/internals/known-issues.md describes. Each has the percentage of calls
 * that it must still serve, as a mean of the seeds. That is the figure of 90eb95e3, which has no limits for an overload, or 1
 * where that build serves none.
 */
export const KNOWN_MISSES: Readonly<Record<string, number>> = {
  'a spike of 3 s on 1 master at 60%, with the drop-in class': 34,
  'a spike of 3 s on 3 masters at 20%, with the drop-in class': 1,
  'a spike of 3 s on 3 masters at 40%, with 50 retries': 1,
  'a spike of 3 s on 3 masters at 60%, with 50 retries': 1,
  'a slow holder of 5 s on 1 master at 60%, with the drop-in class': 78,
  'a slow holder of 5 s on 3 masters at 60%, with the drop-in class': 1,
  'a slow holder of 5 s on 3 masters at 20%, with a timeout of 5 s and overlapping key lists': 1,
  'a hang of 10 s on 3 masters at 40%, with a timeout of 5 s and ten contended keys': 1,
  // This cell misses only narrowly and with one seed, so its mean still has to meet the usual bound.
  'a hang of 10 s on 2 of 3 masters at 60%, with 50 retries': 98,
};
