/** Runs the `--crowd` workload against one set of masters. */
import { startMasters } from '../../support/masters';
import { PERSISTENT_ARGS } from '../FaultyMaster';
import { Crowd } from './Crowd';
import { injectOutages } from './outages';

export interface CrowdRun {
  readonly seed: number;
  readonly masters: number;
  /** The minimum number of rounds. */
  readonly rounds: number;
  /** Whether the masters fail one after another during the run. */
  readonly hasOutages: boolean;
}

export interface CrowdOutcome {
  readonly violations: readonly string[];
  /** The duration of each round. */
  readonly roundTimesMs: readonly number[];
}

/** Starts the masters and the clients, runs the rounds, and stops everything. Outages continue until the last round. */
export async function runCrowd({ seed, masters, rounds, hasOutages }: CrowdRun): Promise<CrowdOutcome> {
  const servers = await startMasters(masters, { args: PERSISTENT_ARGS });
  try {
    const crowd = await Crowd.start(servers, seed, hasOutages);
    try {
      let areOutagesOver = !hasOutages;
      const repeatOutages = async (): Promise<void> => {
        do await injectOutages(servers);
        while (crowd.roundTimesMs.length < rounds);
      };
      const outages = areOutagesOver ? Promise.resolve() : repeatOutages().finally(() => (areOutagesOver = true));
      const runRounds = async (): Promise<void> => {
        while (crowd.roundTimesMs.length < rounds || !areOutagesOver) await crowd.round();
      };
      await Promise.all([outages, runRounds()]);
      return crowd;
    } finally {
      await crowd.close();
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}
