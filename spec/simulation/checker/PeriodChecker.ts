import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import type { PeriodicJob } from '../schedule/Schedule';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';

/**
 * Checks the periods of `oncePer`:
 *
 * - A job does not start again within the period of an earlier run. With `retry`, only a run that succeeded counts.
 * - With `retry`, a call returns null only if a run has succeeded, or if the call has waited for a whole period. The exception
 *   is the documented one: a fault interrupts another host's claim, and the call finds the run marker that was left behind.
 *   That host must still be trying, and `SkipChecker` requires it to start the job or get an error.
 */
export class PeriodChecker {
  readonly #runs: Run[] = [];
  /** The calls that have neither started their job nor settled. */
  readonly #claiming = new Set<{ readonly client: Client; readonly key: string }>();

  constructor(
    private readonly environment: Environment,
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  /** Called when `oncePer` is called. Returns the observer of that call. */
  onCalled(client: Client, key: string, job: PeriodicJob): JobObserver {
    const { environment } = this;
    const calledMs = environment.nowMs;
    const { stalledMs } = client.process;
    let run: Run | null = null;
    const call = { client, key };
    this.#claiming.add(call);
    return {
      onSettled: () => void this.#claiming.delete(call),
      onStarted: () => {
        this.#claiming.delete(call);
        // The marker's TTL starts before the callback does, and the process may have been stalled in between.
        const leadMs = CLAIM_MS + client.process.stalledMs - stalledMs;
        const startedMs = environment.nowMs;
        const waitedMs = startedMs - calledMs;
        const untilMs = Math.max(calledMs, startedMs - leadMs) + guaranteedPartOf(job.periodMs, waitedMs);
        run = { client, key, startedMs, untilMs, finishedMs: null, isFinal: !job.isRetried };
        this.#runs.push(run);
        this.#checkRepeats(key);
      },
      onFinished: () => {
        if (run !== null) run.finishedMs = environment.nowMs;
      },
      onResolved: () => {
        if (run === null) return job.isRetried ? this.#checkSkip(client, key, job, calledMs) : undefined;
        // A wall clock that jumps forward ends the period early, and the marker is written only for the remainder.
        run.isFinal ||= !client.process.machine.wasClockSet;
        this.#checkRepeats(key);
      },
    };
  }

  #checkRepeats(key: string): void {
    if (this.conditions.mayHaveTwoHolders) return;
    const runs = this.#runs.filter((run) => run.key === key);
    for (const [index, first] of runs.entries()) {
      const second = runs[index + 1];
      if (second === undefined || !first.isFinal || second.startedMs >= first.untilMs) continue;
      if (this.conditions.mayHaveLostMarker(first.startedMs, second.startedMs)) continue;
      const afterMs = Math.round(second.startedMs - first.startedMs);
      this.violations.add('repeated job', `${second.client.name} ran ${key} ${afterMs} ms after ${first.client.name}`);
    }
  }

  #checkSkip(client: Client, key: string, { periodMs }: PeriodicJob, calledMs: number): void {
    if (this.conditions.mayHaveTwoHolders || client.process.machine.wasClockSet) return;
    const waitedMs = this.environment.nowMs - calledMs;
    if (waitedMs >= guaranteedPartOf(periodMs) - CLAIM_MS) return;
    // A marker is written when its run has finished, and lasts for no longer than a period.
    const isDone = this.#runs.some((run) => run.key === key && (run.finishedMs ?? -Infinity) + periodMs >= calledMs);
    const isOtherClaiming = [...this.#claiming].some((call) => call.key === key && call.client.process.isAlive);
    if (isDone || (isOtherClaiming && !this.conditions.isFaultFree)) return;
    const message = `${client.name} gave ${key} up after ${Math.round(waitedMs)} ms, although no run has succeeded`;
    this.violations.add('skipped job', message);
  }
}

export interface JobObserver {
  onStarted(): void;
  /** The callback has returned without an error. */
  onFinished(): void;
  /** `oncePer` has returned or thrown. */
  onSettled(): void;
  /** `oncePer` has returned the callback's result, or null. */
  onResolved(): void;
}

interface Run {
  readonly client: Client;
  readonly key: string;
  readonly startedMs: number;
  /** The end of the time in which no other run may start. */
  readonly untilMs: number;
  /** When the callback returned; null while it runs, and if it has thrown. */
  finishedMs: number | null;
  /** Whether the run counts for its period. */
  isFinal: boolean;
}

/**
 * A marker expires early by 1% (from 10 s to 2 minutes) plus the wait of its call, but by at most 10%. A master's clock may
 * also run 1% fast.
 */
function guaranteedPartOf(periodMs: number, waitedMs = 0): number {
  const marginMs = Math.min(120_000, Math.max(10_000, 0.01 * periodMs));
  return 0.99 * (periodMs - Math.min(marginMs + waitedMs, 0.1 * periodMs));
}

/** The time from writing a marker to the start of the callback, if masters reply as late as `node_timeout` allows. */
const CLAIM_MS = 1000;
