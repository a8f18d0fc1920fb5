import { expect } from 'chai';
import { REGRESSIONS } from './schedule/regressions';
import { SHARED_MASTERS } from './schedule/sharedMasters';
import { runTask, SIMULATION_TIMEOUT_MS } from './workerSpecs';

describe('The library in a simulation with fixed schedules', function () {
  this.timeout(SIMULATION_TIMEOUT_MS);

  it('keeps its guarantees in the schedules that once produced a violation', async () => {
    const results = await runTask('regressions');
    const expected = Object.keys(REGRESSIONS).map((name) => ({ kind: 'named', name, violation: null }));
    expect(results).to.deep.equal(expected);
  });

  it('keeps its guarantees when applications with different memberships and prefixes share masters', async () => {
    const results = await runTask('shared');
    const expected = Object.keys(SHARED_MASTERS).map((name) => ({ kind: 'named', name, violation: null }));
    expect(results).to.deep.equal(expected);
  });
});
