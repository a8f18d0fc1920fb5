/** Runs the whole library under random faults. The comment on `Simulation` explains how the simulation works. */

import { FULL_LARGE_SEMAPHORES, SLOW_GRANTS } from './schedule/topics';
import { itSurvivesMix, SIMULATION_TIMEOUT_MS } from './workerSpecs';

const SEEDS = 50;

describe('The library in a simulation with standalone masters', function () {
  this.timeout(SIMULATION_TIMEOUT_MS);

  // Only half of the default mix is about mutexes. The rest has the recipes, used servers, idle masters and rolling cuts.
  itSurvivesMix('one application', 2 * SEEDS);
  // The default mix has neither readers nor semaphores.
  itSurvivesMix('readers and semaphores', SEEDS / 2);
  itSurvivesMix('lowered permits', SEEDS / 5);
  itSurvivesMix('large semaphores', SEEDS / 5, FULL_LARGE_SEMAPHORES);
  itSurvivesMix('stalls', SEEDS);
  itSurvivesMix('slow quorum', SEEDS, SLOW_GRANTS);
  itSurvivesMix('moved names', SEEDS);
  itSurvivesMix('freed locks', SEEDS / 2);
  itSurvivesMix('groups', SEEDS / 2);
  // These schedules have twice as many clients, and all of them contend.
  itSurvivesMix('regions', 12);
  itSurvivesMix('deadlines', SEEDS / 2);
  itSurvivesMix('minorities', 12);
  // Each of these schedules waits out four rollouts, so it takes several times as long.
  itSurvivesMix('one master to three and back', SEEDS / 10);
});
