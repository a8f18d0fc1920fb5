import { expect } from 'chai';
import type { QuorumLease } from '../../../lib/lease/QuorumLease';
import { LeaseRegistry } from '../../../lib/lease/LeaseRegistry';

/** One more than the size at which the registry first sweeps out expired leases. */
const LEASE_COUNT = 1025;

/** Stands in for both a lease and its local queue entry. */
class FakeHolder {
  hasLeft = false;

  constructor(
    readonly keys: readonly string[],
    private readonly isHeld: boolean,
  ) {}

  isValid = (): boolean => this.isHeld;
  leave = (): void => void (this.hasLeft = true);
  asLease = (): QuorumLease => this as unknown as QuorumLease;
}

describe('LeaseRegistry', () => {
  it('sweeps out expired leases, and removes them from their local queues', () => {
    const removed: unknown[] = [];
    const registry = new LeaseRegistry(false, (lease) => removed.push(lease));
    const leases = Array.from({ length: LEASE_COUNT }, (_, index) => new FakeHolder([`key ${index}`], index === 0));
    for (const lease of leases) registry.add(lease.asLease(), lease);

    // The first lease is still valid, and the last one was added after the sweep.
    expect(leases.flatMap(({ hasLeft }, index) => (hasLeft ? [] : [index]))).to.eql([0, LEASE_COUNT - 1]);
    expect(registry.validLeases()).to.have.length(1);
    expect(removed).to.eql(leases.slice(1, -1));
  });
});
