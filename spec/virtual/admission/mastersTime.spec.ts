import { expect } from 'chai';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

describe("The masters' time in a waiter's ticket", () => {
  const masters = useVirtualMasters();

  it('follows a change of their clocks with the next heartbeats', async () => {
    const lock = await masters.open();
    const originMs = (): number => lock[LIFECYCLE].session?.masterSet.toMastersTime(0) ?? NaN;
    const beforeMs = originMs();
    for (const server of masters.all) server.changeClock(300);
    await masters.advance(GUARD_MS);

    expect(originMs() - beforeMs).to.be.closeTo(300, 50);
  });
});
