import { expect } from 'chai';
import type { QuorumLock } from '../../../lib/quorum/QuorumLock';
import { RecentReleases } from '../../../lib/quorum/RecentReleases';

describe('RecentReleases', () => {
  it('keeps the releases of the last 5 s whenever the failover comes, and drops those older than 10 s', () => {
    for (let count = 11; count <= 20; count += 1) {
      const releases = new RecentReleases({ isBehindSentinels: true, server: null });
      const locks = Array.from({ length: count }, (_, second) => ({ token: String(second) }) as QuorumLock);
      locks.forEach((lock, second) => releases.add(lock, 1000 * second));

      expect(releases.takeAll()).to.include.members(locks.slice(-6)).and.to.have.length.at.most(10);
    }
  });
});
