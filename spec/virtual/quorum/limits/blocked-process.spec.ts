import { expect } from 'chai';
import { MAX_CONCURRENT_ROUNDS } from '../../../../lib/quorum/limits/RoundLimiter';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

describe('A process that blocks its event loop while calls wait for capacity', () => {
  const masters = useVirtualMasters();

  it('makes an attempt for each of them, even though their timeouts have passed', async () => {
    const lock = await masters.open({ node_timeout: 300 }, 1);
    // The replies that arrive during the block make room for all but the last call, which needs another round trip.
    const keys = Array.from({ length: 2 * MAX_CONCURRENT_ROUNDS + 1 }, (_, index) => `key ${index}`);
    masters.delayReplies(masters.at(0), 50);
    const acquiring = Promise.all(keys.map((key) => lock.acquireLock(null, key, GUARD_MS, 100)));
    await masters.advance(40);
    expect(masters.at(0).keyspace.keys()).to.not.include(keys.at(-1));
    // Longer than both timeouts, but within the round limit of 2 s.
    masters.blockProcess(1_000);
    await masters.run(acquiring);

    expect(lock.getStatus().held).to.equal(keys.length);
  });
});
