import { expect } from 'chai';
import { useVirtualMasters } from '../../support/virtualMasters';

const TTL_MS = 1_000;

describe('A lease on masters that do not reply', () => {
  const masters = useVirtualMasters();

  it('names them, and not a blocked event loop, if it expires during a renewal', async () => {
    const lock = await masters.open({ node_timeout: 2 * TTL_MS });
    const { signal } = await masters.run(lock.acquireLease(null, 'key', TTL_MS, { autoRenew: true }));
    for (const server of masters.all) server.hang(1.5 * TTL_MS);
    await masters.advance(TTL_MS);

    expect(signal.reason).to.have.property('message').that.includes('masters').and.not.includes('event loop');
  });

  it('does not let the list of causes that were logged grow without limit', async () => {
    const mutex = (await masters.open()).mutex('key', { ttl: 5 * TTL_MS });
    const lease = await masters.run(mutex.acquire());
    const { extendFailureTimes } = await mutex.session({});
    for (let cause = 0; cause < 1_000; cause++) extendFailureTimes.set(String(cause), performance.now());
    for (const server of masters.all) server.hang(2 * TTL_MS);
    const error = await masters.run(lease.extend(5 * TTL_MS).catch((reason: unknown) => reason));

    expect(error).to.have.property('code', 'NO_QUORUM');
    expect(extendFailureTimes.size).to.equal(1);
  });
});
