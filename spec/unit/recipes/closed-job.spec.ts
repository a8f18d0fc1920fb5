import { expect } from 'chai';
import { oncePer } from '../../../lib';
import { gate } from '../../support/gate';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';

describe('A job with retry under a read lock', () => {
  const masters = useVirtualMasters();

  it('keeps its run marker through close, because another host would start it while it is still working', async () => {
    const lock = await masters.open({ ttl: GUARD_MS, logger: { warn() {} } }, 1);
    const { passed, open: finish } = gate();
    const job = oncePer(lock.readWriteLock('job').read, GUARD_MS, () => passed, { retry: true });
    await masters.advance(500);
    await masters.run(lock.close());

    expect(hasKey(masters.at(0), 'job redlock:once')).to.equal(true);
    finish();
    expect(await masters.run(job.catch((error: unknown) => error))).to.include({ code: 'CLOSED' });
  });
});
