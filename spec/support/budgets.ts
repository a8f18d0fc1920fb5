import { CallBudget } from '../../lib/acquire/CallBudget';

/** The library's defaults, without jitter. */
export const BUDGET_OPTIONS: CallBudget['options'] = {
  retries: 3,
  retriesAreSet: false,
  retryTimeoutMs: 100,
  retryJitterMs: 0,
  outageTimeoutMs: Infinity,
  nodeTimeoutMs: 500,
};

/** The budget of a call on masters without an outage. */
export function budgetOf(
  timeoutMs: number | null,
  options: Partial<CallBudget['options']> = {},
  startedMs?: number,
): CallBudget {
  return new CallBudget({ ...BUDGET_OPTIONS, ...options }, { sinceMs: Infinity }, timeoutMs, startedMs);
}
