import { expect } from 'chai';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';

describe('A reader with a short TTL beside one with a long TTL', () => {
  const masters = useVirtualMasters();

  it('keeps its own TTL when it is extended', async () => {
    const lock = await masters.open({}, 1);
    const long = await masters.run(lock.acquireLease(null, 'key', GUARD_MS, { shared: true }));
    const short = await masters.run(lock.acquireLease(null, 'key', 1_000, { shared: true }));
    await masters.run(short.extend(1_000));
    await masters.run(long.release());
    // Nobody deletes a lock that was handed over, as after a crash.
    short.handOver();
    expect(hasKey(masters.at(0), 'key')).to.equal(true);

    await masters.advance(1_100);
    expect(hasKey(masters.at(0), 'key')).to.equal(false);
  });
});
