import { expect } from 'chai';
import sinon from 'sinon';
import { Rounds } from '../../../../lib/quorum/Rounds';
import { sleep } from '../../../../lib/runtime/sleep';
import { KEY_SHAPES } from '../../../support/keyShapes';
import { Random } from '../../../support/Random';
import { SEED } from '../../../support/seed';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

const CALLS = 100;

/**
 * Without the lines, every call is still served in the end, but needs more than four attempts on average. Transfers
 * collide even with them, because a call may overtake one that is waiting for another key.
 */
const MAX_ATTEMPTS_PER_CALL = { payments: 1.5, transfers: 3.3 };

for (const masterCount of [1, 3]) {
  describe(`A call for several keys, on ${masterCount} masters`, () => {
    const masters = useVirtualMasters();
    afterEach(() => sinon.restore());

    for (const shape of ['payments', 'transfers'] as const) {
      it(`is served in a burst of ${CALLS} ${shape}, with few attempts`, async () => {
        const lock = await masters.open({}, masterCount);
        const attempts = sinon.spy(Rounds.prototype, 'acquire');
        const random = new Random(SEED);
        const calls = Array.from({ length: CALLS }, (_, index) =>
          lock.mutex(KEY_SHAPES[shape](index, random), { timeout: GUARD_MS }).withLock(() => sleep(0)),
        );
        await masters.run(Promise.all(calls), GUARD_MS);

        expect(attempts.callCount / CALLS).to.be.within(1, MAX_ATTEMPTS_PER_CALL[shape]);
      });
    }
  });
}
