import { expect } from 'chai';
import { DELIBERATE_FAULTS } from './deliberateFaults';
import { runTask, SIMULATION_TIMEOUT_MS } from './workerSpecs';

describe('The checkers of the simulation', function () {
  this.timeout(SIMULATION_TIMEOUT_MS);

  it('find a violation with each deliberate fault, and none in the same schedule without the fault', async () => {
    const messages = await runTask('faults');
    const names = DELIBERATE_FAULTS.map(({ name }) => name);
    const found = messages.flatMap((message) =>
      message.kind === 'fault' && message.violation !== null ? [message.name] : [],
    );
    expect(found).to.deep.equal(names);
    const withoutFault = messages.filter(({ kind }) => kind === 'without fault');
    expect(withoutFault).to.deep.equal(names.map((name) => ({ kind: 'without fault', name, violation: null })));
  });
});
