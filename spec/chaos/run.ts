/** One chaos run against one set of masters, from startup to verdict. */
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scenario } from './Action';
import { Testbed } from './Testbed';
import { nowMs } from './clock';
import { check, type Verdict } from './checker';
import type { Timing } from './messages';
import { planSchedule } from './schedule';

/** The number of worker processes. */
export const WORKERS = 4;
/** Short, so that the locks of killed processes expire soon. */
const MAX_TTL_MS = 1000;
/** Longer than a recovery by copying, so that a copy finishes before the quarantine whenever a copy is possible. */
export const GUARD_MS = 4000;

const QUIET_MS = 1500;
const RECOVERY_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 10_000;
/** An upper bound on the duration of all phases after the schedule. */
const MAX_TEARDOWN_MS = 120_000;

/** The parameters of a run. */
export interface Run {
  readonly seed: number;
  readonly masters: number;
  readonly durationMs: number;
  readonly isGuarded: boolean;
}

/** The result of a run. */
export interface Outcome {
  readonly verdict: Verdict;
  /** The number of steps in the schedule. */
  readonly steps: number;
  /** The number of planned data losses that were skipped because the machine was too slow for the schedule. */
  readonly skippedLosses: number;
}

/**
 * Starts the masters and workers, runs the schedule, removes all faults, stops the workers, and checks the history.
 *
 * @param folder where the logs are written
 * @param log called at the start of each phase
 */
export async function run(parameters: Run, folder: string, log: (text: string) => void): Promise<Outcome> {
  mkdirSync(folder, { recursive: true });
  const { seed, masters, durationMs } = parameters;
  const scenario: Scenario = { seed, masters, workers: WORKERS, durationMs, guardMs: GUARD_MS };
  const steps = planSchedule(scenario);
  const testbed = await Testbed.start(scenario, timingOf(parameters), folder);
  try {
    log(`${masters} masters and ${WORKERS} workers are running, and the locks are open`);
    const fromMs = nowMs();
    await testbed.play(steps, durationMs);
    log(`${steps.length} steps of the schedule done in ${Math.round(durationMs / 1000)} s; removing all faults`);
    await testbed.endFaults();
    const endedMs = nowMs();
    const unrecovered = await testbed.awaitRecovery(RECOVERY_TIMEOUT_MS);
    log(`${WORKERS - unrecovered.length} of ${WORKERS} workers can use every master again`);
    // QUIET_MS is longer than any contended TTL, so the locks of killed workers have expired by then.
    await sleep(Math.max(0, endedMs + QUIET_MS - nowMs()));
    const toMs = nowMs();
    await testbed.stopWorkers(STOP_TIMEOUT_MS);
    log('the workers have exited; checking for orphaned locks');
    const leftovers = await testbed.leftovers();
    const verdict = check({
      workers: testbed.records(),
      leftovers,
      masters,
      outages: testbed.outages,
      unrecovered,
      fromMs,
      toMs,
    });
    return { verdict, steps: steps.length, skippedLosses: testbed.skippedLosses };
  } finally {
    await testbed.end();
  }
}

function timingOf({ durationMs, isGuarded }: Run): Timing {
  return {
    nodeTimeoutMs: 200,
    connectTimeoutMs: 1000,
    maxTtlMs: MAX_TTL_MS,
    restartGuardMs: isGuarded ? GUARD_MS : 0,
    probeTtlMs: durationMs + MAX_TEARDOWN_MS,
    slackMs: 1000,
  };
}
