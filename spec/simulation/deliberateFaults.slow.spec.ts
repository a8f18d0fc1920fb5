import { expect } from 'chai';
import { DELIBERATE_FAULTS } from './deliberateFaults';
import { EXEMPTION_CASES } from './exemptionCases';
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

  it('excuse a known issue only in its situation, and report the same violation outside it', async () => {
    const messages = await runTask('exemptions');
    const found = messages.map((message) =>
      message.kind === 'named' ? [message.name, message.violation?.split(':')[0] ?? null] : message,
    );
    expect(found).to.deep.equal(EXEMPTION_CASES.map(({ name, expected }) => [name, expected]));
  });
});
