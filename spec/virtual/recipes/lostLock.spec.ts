import { expect } from 'chai';
import { campaign } from '../../../lib';
import { gate } from '../../support/gate';
import { useVirtualMasters } from '../../support/virtualMasters';

const TTL_MS = 3_000;

describe('A campaign whose leader has lost its lock', () => {
  const masters = useVirtualMasters();

  it('goes on if the leader fails with LOCK_LOST from a nested call', async () => {
    const mutex = (await masters.open()).mutex('leader', { ttl: TTL_MS, reentrant: true });
    const [stop, work] = [new AbortController(), gate()];
    const codes: unknown[] = [];
    const lead = async (): Promise<void> => {
      if (codes.length > 0) return stop.abort();
      await work.passed;
      try {
        await mutex.withLock(() => expect.fail('the nested callback has run'));
      } catch (error) {
        codes.push((error as { readonly code?: unknown }).code);
        throw error;
      }
    };
    const running = campaign(mutex, lead, stop.signal).catch((error: unknown) => error);
    await masters.advance(TTL_MS / 10);
    // The leader's signal fires before the lease expires, and so with a reason other than the error of the lease.
    for (const server of masters.all) server.hang(1.2 * TTL_MS);
    await masters.advance(1.2 * TTL_MS);
    work.open();

    expect(await masters.run(running, 3 * TTL_MS)).to.equal(undefined);
    expect(codes).to.eql(['LOCK_LOST']);
    expect(stop.signal.aborted, 'it has led again').to.equal(true);
  });
});
