import { expect } from 'chai';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

/** The contender with the lowest token wins a split vote. */
const LOWEST_TOKEN = '00000000-0000-4000-8000-000000000000';
const HIGHEST_TOKEN = 'ffffffff-0000-4000-8000-000000000000';

describe('An attempt in a split vote whose winner has died', () => {
  const masters = useVirtualMasters();

  it('gives up its vote only once, and then keeps it while it waits for the other contender', async () => {
    const lock = await masters.open();
    const [a, b, c] = masters.all;
    a.keyspace.set('key', LOWEST_TOKEN);
    b.keyspace.set('key', HIGHEST_TOKEN);
    const ownTokens = new Set<unknown>();
    let hasEnded = false;
    const trying = lock.tryAcquireLock(null, 'key', GUARD_MS).finally(() => (hasEnded = true));
    await masters.advanceUntil(() => {
      const entry = c.keyspace.get('key');
      if (entry !== null) ownTokens.add(entry.value);
      return hasEnded;
    });

    expect(await trying).to.equal(false);
    // If every living contender kept deferring to the dead one, none of them would collect the votes of the others.
    expect(ownTokens.size, 'the tokens with which it has held its master').to.equal(2);
  });
});
