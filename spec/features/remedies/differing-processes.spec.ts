import { expect } from 'chai';
import type { ConfigSource } from '../../../lib/contract/ConfigParams';
import { serverAt, useServers } from '../../support/admission';
import { LONG, useLocks } from '../../support/locks';
import { seededBy, useClusters, waitUntilReady } from '../cluster/setup';
import { countHolders, KEY } from './countHolders';

describe('A holder excludes a process with the same configuration, but not one', () => {
  const locks = useLocks();
  const servers = useServers(2);
  const startCluster = useClusters();
  const at = (index: number, db = 0) => ({ connection: { uri: `${serverAt(servers, index).uri}/${db}` } });

  async function expectOnlySameIsExcluded(same: ConfigSource, different: ConfigSource): Promise<void> {
    const [holder, twin, stranger] = [await locks.open(same), await locks.open(same), await locks.open(different)];
    await waitUntilReady(holder, twin, stranger);
    const lease = await holder.acquireLease(null, KEY, LONG);

    expect(await countHolders(lease, twin)).to.equal(1);
    expect(await countHolders(lease, stranger)).to.equal(2);
  }

  it('with another master', () => expectOnlySameIsExcluded(at(0), at(1)));

  it('with another db', () => expectOnlySameIsExcluded(at(0, 1), at(0, 2)));

  it('with another key_prefix', () => expectOnlySameIsExcluded({ ...at(0), options: { key_prefix: 'app:' } }, at(0)));

  it('that connects to its cluster as a host', async () => {
    const node = await (await startCluster({ primaries: 1 })).ownerOf(0);

    await expectOnlySameIsExcluded({ connection: seededBy(node) }, { connection: { uri: node.server.uri } });
  });

  it('with more permits', async () => {
    const tryWith = async (permits: number) =>
      (await locks.open(at(0))).semaphore(KEY, permits, { ttl: LONG }).tryAcquire();
    const leases = [await tryWith(1), await tryWith(1), await tryWith(2)];

    expect(leases.map((lease) => lease?.isValid() ?? false)).to.deep.equal([true, false, true]);
  });
});
