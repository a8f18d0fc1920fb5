import { expect } from 'chai';
import type { Lease } from '../../../lib';
import { codeOf } from '../../support/codeOf';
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

  it('is logged once a minute while its extensions fail, together with all other leases', async () => {
    const warnings: string[] = [];
    const lock = await masters.open({ restart_guard: 0, logger: { warn: (line: string) => warnings.push(line) } });
    const acquire = (key: string): Promise<Lease> => masters.run(lock.acquireLease(null, key, 200 * TTL_MS));
    const leases = [await acquire('a'), await acquire('b')];
    const countAfterFailures = async (): Promise<number> => {
      for (const lease of leases) expect(await masters.run(codeOf(lease.extend(200 * TTL_MS)))).to.equal('NO_QUORUM');
      return warnings.filter((line) => line.includes('could not be renewed')).length;
    };
    for (const server of masters.all) server.hang(150 * TTL_MS);
    // By then, the kind of each master's fault has stopped changing.
    await masters.advance(30 * TTL_MS);

    expect(await countAfterFailures()).to.equal(1);
    await masters.advance(30 * TTL_MS);
    expect(await countAfterFailures()).to.equal(1);
    await masters.advance(31 * TTL_MS);
    expect(await countAfterFailures()).to.equal(2);
  });
});
