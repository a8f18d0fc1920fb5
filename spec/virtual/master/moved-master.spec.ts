import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { RoundTrips } from '../../../lib/master/connection/RoundTrips';
import { restartEmpty, useVirtualMasters } from '../../support/virtualMasters';

describe('A master that has moved further away', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  it('does not seem to spend its round trips on work, although the throttle keeps the shortest one ever', async () => {
    const record = sandbox.spy(RoundTrips.prototype, 'record');
    masters.setRoundTrips(2);
    const lock = await masters.open({ logger: { warn(): void {} } }, 1);
    const roundTrips = record.lastCall.thisValue as RoundTrips;
    const { minMs } = roundTrips;

    const old = masters.at(0);
    masters.replace(0);
    masters.setRoundTrips(60);
    restartEmpty(old);
    await masters.advance(2_000);
    await masters.run(lock.mutex('key').withLock(() => {}));

    expect(roundTrips.latestMs).to.be.above(10 * minMs);
    expect(roundTrips).to.include({ isMostlyWork: false, minMs });
  });
});
