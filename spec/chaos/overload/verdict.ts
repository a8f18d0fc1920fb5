/** Decides whether a fleet has recovered from a hang, and how soon. */

/** A call that takes longer than this is slow. It shows that the backlog is still there. */
export const SLOW_CALL_MS = 1000;
/** A second is normal if this percentage of the calls that arrived in it succeeded, and were not slow. */
export const NORMAL_PERCENT = 98;
/** A run must end with this many normal seconds, or a lull in a lasting overload would pass for a recovery. */
const STABLE_SECONDS = 5;

/** A delay of this process from which calls may fail, or pile up as they do in a hang. */
export const STALL_MS = 250;
/** After such a stall, the fleet gets this long to recover again and to show its normal seconds. */
const AFTER_STALL_MS = 20_000;
/** A run must also end on a machine that keeps stalling. */
export const MAX_EXTENSION_MS = 60_000;

export type Call =
  | { readonly kind: 'pending' | 'failed'; readonly arrivedMs: number }
  | { readonly kind: 'succeeded'; readonly arrivedMs: number; readonly tookMs: number };

export interface History {
  readonly calls: readonly Call[];
  readonly lostLocks: number;
  /** The longest delay in starting a call, which shows whether the machine kept up. */
  readonly longestStallMs: number;
}

export interface OverloadVerdict extends Omit<History, 'calls'> {
  /** How many seconds after the hang the last abnormal second ended. Null if the fleet did not recover. */
  readonly recoverySeconds: number | null;
  readonly calls: number;
  readonly failedCalls: number;
  /** This includes the calls that were still pending at the end. */
  readonly slowCalls: number;
}

/** Judges the calls that arrived up to `seconds` after the hang. The history must go on for {@link SLOW_CALL_MS} more. */
export function judge(history: History, hangEndMs: number, seconds: number): OverloadVerdict {
  const secondOf = ({ arrivedMs }: Call): number => Math.floor((arrivedMs - hangEndMs) / 1000);
  const calls = history.calls.filter((call) => secondOf(call) < seconds);
  const callsIn = (second: number): readonly Call[] => calls.filter((call) => secondOf(call) === second);
  let normalFrom = seconds;
  while (normalFrom > 0 && isNormal(callsIn(normalFrom - 1))) normalFrom -= 1;

  const failedCalls = calls.filter(({ kind }) => kind === 'failed').length;
  return {
    ...history,
    recoverySeconds: seconds - normalFrom >= STABLE_SECONDS ? normalFrom : null,
    calls: calls.length,
    failedCalls,
    slowCalls: calls.length - failedCalls - calls.filter(isPrompt).length,
  };
}

/** When a run may end. A stall shortly before the planned end would otherwise look like a failure to recover. */
export function endOfRunMs(plannedEndMs: number, lastStallEndMs: number): number {
  return Math.min(Math.max(plannedEndMs, lastStallEndMs + AFTER_STALL_MS), plannedEndMs + MAX_EXTENSION_MS);
}

export function hasPassed({ recoverySeconds, lostLocks }: OverloadVerdict): boolean {
  return recoverySeconds !== null && lostLocks === 0;
}

function isNormal(calls: readonly Call[]): boolean {
  return calls.length > 0 && 100 * calls.filter(isPrompt).length >= NORMAL_PERCENT * calls.length;
}

function isPrompt(call: Call): boolean {
  return call.kind === 'succeeded' && call.tookMs <= SLOW_CALL_MS;
}
