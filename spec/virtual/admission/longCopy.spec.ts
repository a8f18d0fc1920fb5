import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { LockCopier } from '../../../lib/admission/LockCopier';
import { sleep } from '../../../lib/runtime/sleep';
import { GUARD_MS, hasKey, restartEmpty, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

/** Long enough for the entry of the process's membership to expire on the recovering master. */
const COPY_MS = 3 * GUARD_MS;

describe('A copy that outlasts the settling time', () => {
  const masters = useVirtualMasters();
  afterEach(() => restore());

  it('lets the master vote after one scan, with the locks that are held', async () => {
    const lock = await masters.open();
    await masters.run(lock.mutex('held', { ttl: GUARD_MS }).acquire({ autoRenew: true }));
    const copy = stub(LockCopier.prototype, 'copy');
    copy.callsFake(async function (this: LockCopier, target, scope, sources, onProgress) {
      onProgress?.(0);
      await sleep(COPY_MS, target.signal);
      return copy.wrappedMethod.call(this, target, scope, sources, onProgress);
    });
    const stateIs = (state: string) => (): boolean => lock.getStatus().masters[2]?.state === state;
    restartEmpty(masters.all[2]);
    await masters.advanceUntil(stateIs('recovering'));
    await masters.advanceUntil(stateIs('ready'), COPY_MS + SETTLING_MS);

    expect(copy.callCount).to.equal(1);
    expect(hasKey(masters.all[2], 'held')).to.equal(true);
  });
});
