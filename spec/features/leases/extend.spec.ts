import { expect } from 'chai';
import type { FencedLease, Lease } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';

describe('The lease that extend returns', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);

  it('is the same lease, with the same fencing token', async () => {
    let lease: FencedLease = await (await open()).mutex('key', { fencing: true }).acquire();
    const first = lease;
    lease = await lease.extend(LONG);

    expect(lease).to.equal(first);
    expect(lease.fencingToken).to.be.above(0);
    expect((await lease.release()).kind).to.equal('released');
  });

  it('is the same lease after an adoption, and if maxHold prevents the extension', async () => {
    const lock = await open();
    const handedOver = (await lock.mutex('key').acquire()).handOver();
    const lease = await lock.adoptLease(null, handedOver, { maxHold: LONG });

    expect(await (await lease.extend(LONG)).extend(LONG)).to.equal(lease);
  });

  it('is the nested lease in a nested call, not the enclosing lease', async () => {
    const key = (await open()).mutex('key', { reentrant: true });
    await key.withLock(async (outer) => {
      let inner: Lease = await key.acquire();
      inner = await inner.extend(LONG);
      await inner.release();

      expect([inner.isValid(), outer.isValid()]).to.eql([false, true]);
    });
  });
});

describe('An auto-renewed lease that is extended by a short TTL', () => {
  const locks = useLocks();
  const masters = useMasters(3);

  it('is renewed before that TTL expires', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    const lease = await lock.mutex('key').acquire({ ttl: LONG, autoRenew: true });
    await lease.extend(4_000);
    await until(() => lease.remaining() > 4_000 || !lease.isValid(), 'the lease is renewed or lost');

    expect(lease.remaining()).to.be.above(LONG / 2);
  });
});
