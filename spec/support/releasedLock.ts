import { QuorumLock } from '../../lib/quorum/QuorumLock';

/** A lock that has ended, as the source of orphans. */
export function releasedLock(): QuorumLock {
  const quorumLock = new QuorumLock(['key'], 'token', [], 1_000, 1, 'held');
  quorumLock.markReleased();
  return quorumLock;
}
