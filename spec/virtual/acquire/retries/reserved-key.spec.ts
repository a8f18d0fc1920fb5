/** A key that is reserved at every attempt counts as changing hands, but data that looks like a reservation does not. */
import { expect } from 'chai';
import { acquireWith, ensureOpen } from '../../../../lib/api/addOns';
import { buildAcquireRequest } from '../../../../lib/api/arguments/acquireRequest';
import { MAX_RESERVATION_MS, RESERVED_PREFIX } from '../../../../lib/protocol/constants';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

const RETRIES = 12;

describe('A waiter whose round trips are longer than its retry delay', () => {
  const masters = useVirtualMasters();

  /** The retries also limit the call if it has a timeout, as they do for the drop-in class. */
  async function countAttempts(reservedForMs: number, timeoutMs?: number): Promise<number> {
    const lock = await masters.open({ retries: RETRIES, retry_timeout: 1, retry_jitter: 0 });
    for (const { keyspace } of masters.all) keyspace.set('key', `${RESERVED_PREFIX}other`, Date.now() + reservedForMs);
    let attempts = 0;
    const request = buildAcquireRequest(null, ['key'], GUARD_MS, { timeout: timeoutMs });
    const policy = { retryOptions: { limitsTimeout: true }, onAttempt: () => void (attempts += 1) };
    expect(await masters.run(acquireWith(await ensureOpen(lock), request, policy))).to.equal(null);
    return attempts;
  }

  it('skips retries while the lock is passing through the queue', async () => {
    expect(await countAttempts(MAX_RESERVATION_MS, GUARD_MS)).to.be.within(3, RETRIES - 1);
  });

  it('gives up after its retries, even without a timeout, if the value outlasts any reservation', async () => {
    expect(await countAttempts(2 * MAX_RESERVATION_MS)).to.be.within(RETRIES, RETRIES + 2);
  });
});
