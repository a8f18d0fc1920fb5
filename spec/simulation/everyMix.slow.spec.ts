import { expect } from 'chai';
import { MIX_NAMES } from './schedule/randomSchedules';
import { runTask, SIMULATION_TIMEOUT_MS } from './workerSpecs';

/** The other specs run the lower seeds of some mixes, so those would add nothing. */
const FIRST_SEED = 101;
const SEEDS = 3;

describe('The library in a simulation of every mix', function () {
  this.timeout(SIMULATION_TIMEOUT_MS);

  // One process runs all mixes, because warming up a new one costs about as much as these few schedules.
  it(`keeps its guarantees in ${SEEDS} schedules of each`, async () => {
    const messages = await runTask('count', String(FIRST_SEED), String(SEEDS));
    const mixes = messages.flatMap((message) => (message.kind === 'mix' ? [message] : []));
    const replays = mixes.flatMap(({ mix, seeds }) =>
      Object.entries(seeds).map(([kind, [seed]]) => `${kind}: npm run soak -- --mix "${mix}" --from ${seed} --seeds 1`),
    );

    expect(replays.join('\n')).to.equal('');
    expect(mixes.map(({ mix }) => mix)).to.deep.equal(MIX_NAMES);
  });
});
