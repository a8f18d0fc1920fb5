import { expect } from 'chai';
import type { FencedLease, Lease, LeaseOptions } from '../../../lib';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';

describe('The type of a fencing token', () => {
  const locks = useLocks();
  const masters = useMasters(1);

  it('is number with fencing: true', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    const lease = await lock.acquireLease(null, 'a', LONG, { fencing: true, autoRenew: false });
    const tried = await lock.tryAcquireLease(null, 'b', LONG, { fencing: true });
    const callbackToken: number = await lock.withLock(
      null,
      'c',
      LONG,
      { fencing: true },
      async ({ fencingToken }) => fencingToken,
    );
    const tokens: readonly number[] = [lease.fencingToken, tried?.fencingToken ?? 0, callbackToken];
    const fenced: FencedLease = lease;
    const plain: Lease = fenced;

    expect(tokens.every((token) => token > 0)).to.equal(true);
    expect(plain.fencingToken).to.equal(tokens[0]);
  });

  it('is number or null without that option', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    const options: LeaseOptions = {};
    const leases = [
      await lock.acquireLease(null, 'a', LONG),
      await lock.acquireLease(null, 'b', LONG, options),
      await lock.acquireLease(null, 'c', LONG, { fencing: false }),
      await lock.tryAcquireLease(null, 'd', LONG, null),
    ];
    // @ts-expect-error no fencing token was requested
    const token: number | undefined = leases[0]?.fencingToken;
    // @ts-expect-error the compiler cannot tell whether a fencing token was requested
    const maybeToken: number | undefined = leases[1]?.fencingToken;

    expect([token, maybeToken, leases[2]?.fencingToken, leases[3]?.fencingToken]).to.deep.equal([
      null,
      null,
      null,
      null,
    ]);
  });
});
