import { expect } from 'chai';
import { spy } from 'sinon';
import { MAX_REJECTED_BACKOFF_MS } from '../../../../lib/runtime/Backoff';
import { statesOf } from '../../../support/admission';
import { SETTLING_MS, useVirtualMasters } from '../../../support/virtualMasters';

const MINUTE_MS = 60_000;

describe('One of three masters that denies INFO', () => {
  const masters = useVirtualMasters();

  it('is reconnected ever more rarely, and votes soon after it allows the command', async () => {
    const server = masters.at(2);
    server.rights.add({ name: 'default', lacks: ['info'] }, '');
    const accept = spy(server, 'accept');
    const lock = await masters.open({ logger: { warn() {} } });
    await masters.advance(MINUTE_MS);
    expect(accept.callCount).to.be.within(8, 25);

    server.rights.set('default', 'info', true);
    await masters.advanceUntil(() => statesOf(lock)[2] === 'ready', MAX_REJECTED_BACKOFF_MS + SETTLING_MS);
  });

  it('is reconnected soon if it does so only for a moment after a long outage', async () => {
    const server = masters.at(2);
    const lock = await masters.open({ logger: { warn() {} } });
    server.crash();
    await masters.advance(MINUTE_MS / 2);
    server.rights.add({ name: 'default', lacks: ['info'] }, '');
    server.start('kept');
    await masters.advance(600);
    server.rights.set('default', 'info', true);

    await masters.advanceUntil(() => statesOf(lock)[2] === 'ready');
  });
});
