import { expect } from 'chai';
import type { QuorumLock } from '../../../../lib/quorum/QuorumLock';
import { RecentReleases } from '../../../../lib/master/orphans/RecentReleases';
import { parseServerInfo } from '../../../../lib/protocol/ServerInfo';
import { endpointAt } from '../../../support/endpointAt';

const server = { ...parseServerInfo('run_id:run\r\n', 1, null), hasReplicas: true };

describe('RecentReleases', () => {
  it('keeps the releases of the last 5 s whenever the failover comes, and drops those older than 10 s', () => {
    for (let count = 11; count <= 20; count += 1) {
      const releases = new RecentReleases({ endpoint: endpointAt(1), server });
      const locks = Array.from({ length: count }, (_, second) => ({ token: String(second) }) as QuorumLock);
      locks.forEach((lock, second) => releases.add(lock, 1000 * second));

      expect(releases.takeAll()).to.include.members(locks.slice(-6)).and.to.have.length.at.most(10);
    }
  });
});
