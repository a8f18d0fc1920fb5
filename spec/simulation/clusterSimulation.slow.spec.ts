import { itSurvivesMix, SIMULATION_TIMEOUT_MS } from './workerSpecs';

/** Cluster schedules take longer than standalone ones, so fewer of them run. */
const SEEDS = 15;

describe('The library in a simulation with a Redis Cluster', function () {
  this.timeout(SIMULATION_TIMEOUT_MS);

  itSurvivesMix('cluster', SEEDS);
  itSurvivesMix('busy cluster', SEEDS);
});
