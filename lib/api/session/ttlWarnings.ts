/** Warns, once for each session and cause, of a TTL that is unsafe or probably a mistake. */
import type { AcquireSession } from '../../acquire/AcquireSession';
import type { ContextLike } from '../../contract/Context';
import { quoteKeys } from '../../contract/printable';
import { RUN_MARKER_SUFFIX } from '../../protocol/constants';

type WarningSession = Pick<AcquireSession, 'options' | 'masterSet' | 'observer'>;

/** A TTL below this may have been meant in seconds. */
const SECOND_MS = 1000;
const UNIT_HINT = 'Note that every TTL and timeout is in milliseconds';

const isRunMarker = (keys: readonly string[]): boolean => keys.some((key) => key.endsWith(RUN_MARKER_SUFFIX));

/**
 * A quarantine lasts for `restart_guard`, and only its holder writes a longer lock back to a master that has lost it. A
 * lock has no holder after `keepFor` or `handOver`.
 */
export function warnIfOutlastsGuard(
  { options, masterSet, observer }: WarningSession,
  context: ContextLike,
  ttlMs: number,
  keys: readonly string[],
): void {
  const { restartGuardMs } = options;
  // The TTL of a run marker is the period of its job, so the caller could not follow this advice.
  if (ttlMs <= restartGuardMs || restartGuardMs === 0 || masterSet.masters.length === 1 || isRunMarker(keys)) return;
  const message =
    `A lock of keepFor or handOver() lasts for ${ttlMs} ms, which is longer than ` +
    `options.restart_guard (${restartGuardMs} ms). If most masters lose their data, it may be granted again too ` +
    'soon. Raise options.restart_guard to that time in every process. New locks then stop for that long after most ' +
    'masters restart';
  observer.warnOnce(message, 'long lock', context);
}

/**
 * A caller who passes a `ttl` and a longer `maxHold` may expect a renewal. But a cooldown, or a holder that extends by
 * hand and may hang, has the same options, and a renewal would keep its key until the `maxHold`.
 */
export function warnOfMaxHoldWithoutRenewal(
  { observer }: WarningSession,
  context: ContextLike,
  keys: readonly string[],
): void {
  const message =
    `The lock ${quoteKeys(keys)} ends at its ttl, because a longer maxHold does not renew it. Pass autoRenew: true ` +
    'to this call of acquire() or tryAcquire(), or autoRenew: false if the lock is meant to expire';
  observer.warnOnce(message, 'maxHold without renewal', context);
}

export function warnIfTtlTooShort(
  { options, masterSet, observer }: WarningSession,
  context: ContextLike,
  ttlMs: number,
  keys: readonly string[],
): void {
  const { nodeTimeoutMs } = options;
  const isJudged = masterSet.masters.length > 1 || options.rules.warnsOfTimeoutOnSingleMaster;
  const isShortForTimeout = isJudged && ttlMs < 2 * nodeTimeoutMs;
  if (!isShortForTimeout && ttlMs >= SECOND_MS) return;
  // Tests lose a memory lock on purpose with a short TTL or `maxHold`, and have no server that could be slow.
  if (masterSet.masters[0]?.endpoint.target.kind === 'memory') return;

  // The caller of `oncePer` has chosen a period, and would look in vain for the TTL of its run marker.
  const setting = isRunMarker(keys) ? 'period' : 'TTL';
  const subject =
    setting === 'period'
      ? `The period of a job gives its run marker a TTL of ${ttlMs} ms, which`
      : `A TTL of ${ttlMs} ms`;
  if (isShortForTimeout) {
    const message =
      `${subject} is shorter than twice options.node_timeout (${nodeTimeoutMs} ms), ` +
      'so waiting for one unresponsive master can use up the whole TTL. ' +
      `Use a longer ${setting}, or a shorter options.node_timeout if the masters always reply well within it` +
      (ttlMs < SECOND_MS ? `. ${UNIT_HINT}` : '');
    observer.warnOnce(message, `${setting} below node_timeout`, context, { code: 'ttl-too-short', ttlMs });
  } else {
    const message = `${subject} is unusually short. ${UNIT_HINT}`;
    observer.warnOnce(message, `short ${setting}`, context, { code: 'ttl-too-short', ttlMs });
  }
}
