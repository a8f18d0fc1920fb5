import { expect } from 'chai';
import { lockTimeoutError } from '../../../lib/acquire/lockTimeout';
import { EXCLUSIVE, type LockKind, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { GONE } from '../../../lib/quorum/Votes';

describe('LOCK_TIMEOUT after a reply without a remaining TTL', () => {
  const errorFor = (kind: LockKind): Error => {
    const tried = { masterVotes: [{ address: 'master:6379', vote: GONE }], attempts: 1 };
    return lockTimeoutError({ context: null, keys: ['key'], timeoutMs: 0, kind }, tried, performance.now(), 3);
  };

  it('says that the key of a mutex has no expiry', () => {
    expect(errorFor(EXCLUSIVE).message).to.contain('key_prefix');
  });

  it('does not say so of a semaphore, whose free permits may only be reserved', () => {
    expect(errorFor(semaphoreOf(2)).message).not.to.match(/key_prefix|expir/);
  });
});
