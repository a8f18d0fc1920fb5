import { expect } from 'chai';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { trackHolder } from '../../support/trackHolder';

describe('Two callers of one instance', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { retry_timeout: 10 });

  it("cannot release each other's lock through an expired lease", async () => {
    const lock = await open();
    const first = await lock.acquireLease('first', 'key', 50, { timeout: LONG });
    const second = await lock.acquireLease('second', 'key', LONG, { timeout: LONG });
    const isStillHeld = await trackHolder(masters, 'key');

    expect((await first.release()).kind).to.equal('expired');
    expect((await first.release()).kind).to.equal('expired');
    expect(await isStillHeld()).to.equal(true);
    expect(second.isValid()).to.equal(true);
    expect(await lock.tryAcquireLease('third', 'key', LONG)).to.equal(null);
    expect(lock.getStatus().held).to.equal(1);
    expect((await second.release()).kind).to.equal('released');
  });

  it('cannot release a lease by its key', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('first', 'key', LONG);
    await lock.releaseLock('second', 'key');

    expect(lease.isValid()).to.equal(true);
    expect(await lock.tryAcquireLock('second', 'key', LONG)).to.equal(false);
  });
});
