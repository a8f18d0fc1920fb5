/** The rules of a lock that no setting changes. Only a class that is built on `RedisLock` can replace them. */
import { MAX_TIMER_MS } from '../runtime/Timer';

export interface LockRules {
  readonly maxTtlMs: number;
  /** Whether a master that evicts keys, or one of several that denies INFO, is refused. Otherwise it gets a warning. */
  readonly refusesUnsafeServers: boolean;
  /** Whether `close` interrupts the holders, and warns of the locks that it leaves. */
  readonly interruptsHoldersAtClose: boolean;
  /** Whether a lease that its holder has dropped is remembered until it expires. */
  readonly keepsDroppedLeases: boolean;
  /** Whether a TTL below twice `node_timeout` causes a warning on a single master too. */
  readonly warnsOfTimeoutOnSingleMaster: boolean;
  /** Whether each of several clusters votes as one master. Otherwise several clusters are refused. */
  readonly givesClustersOneVoteEach: boolean;
}

/** The key under which the second argument of the constructor carries other rules. */
export const RULES = Symbol('rules');

const DEFAULT_RULES: LockRules = Object.freeze({
  maxTtlMs: MAX_TIMER_MS,
  refusesUnsafeServers: true,
  interruptsHoldersAtClose: true,
  keepsDroppedLeases: true,
  warnsOfTimeoutOnSingleMaster: true,
  givesClustersOneVoteEach: false,
});

export function rulesIn(options: unknown): LockRules {
  return typeof options === 'object' && options !== null && RULES in options
    ? (options[RULES] as LockRules)
    : DEFAULT_RULES;
}
