import { expect } from 'chai';
import { ConflictException, ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { thrownBy } from '../../support/locks';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground } from '../../support/waiting';

const NODE_TIMEOUT_MS = 150;

describe('A call for a held lock whose quorum comes or goes during the wait', () => {
  const masters = useVirtualMasters();
  beforeEach(() => {
    for (const { keyspace } of masters.all) keyspace.set('key', 'theirs');
  });

  const open = (options: object): Promise<RedisLock> =>
    masters.open({ node_timeout: NODE_TIMEOUT_MS, retry_jitter: 0, notify: false, ...options });
  const acquire = (lock: RedisLock, timeout?: number): Promise<void> =>
    inBackground(lock.acquireLock('123', 'key', GUARD_MS, timeout));

  function hangMajority(forMs: number): void {
    for (const server of masters.all.slice(1)) server.hang(forMs);
  }

  /** Lets two masters hang until the first attempt has failed. */
  async function hangBriefly(lock: RedisLock): Promise<void> {
    hangMajority(2 * NODE_TIMEOUT_MS);
    await masters.advanceUntil(() => !lock.isReady());
  }

  describe('with a timeout, and with a call that is queued behind it,', () => {
    it('throws NO_QUORUM if the masters have gone down', async () => {
      const lock = await open({ retry_timeout: 10 });
      const calls = [1_500, 1_000].map((timeout) => acquire(lock, timeout));
      await masters.advance(100);
      for (const server of masters.all.slice(1)) server.crash();

      for (const call of calls) await masters.run(thrownBy(call, ConnectionException, 'NO_QUORUM'));
    });

    it('throws LOCK_TIMEOUT if the masters have come back', async () => {
      const lock = await open({ retry_timeout: 10 });
      const calls = [2_000, 1_500].map((timeout) => acquire(lock, timeout));
      await hangBriefly(lock);

      for (const call of calls) await masters.run(thrownBy(call, ConflictException, 'LOCK_TIMEOUT'));
    });
  });

  describe('with one retry', () => {
    const ONE_RETRY = { retries: 1, retry_timeout: 1_500 };

    it('throws NO_QUORUM if that finds no quorum, and describes each master', async () => {
      const call = acquire(await open(ONE_RETRY));
      await masters.advance(100);
      hangMajority(GUARD_MS);
      const { details } = await masters.run(thrownBy(call, ConnectionException, 'NO_QUORUM'));

      expect(details.getAsString('key')).to.equal('key');
      expect(details.getAsString('masters')).to.match(/m0:6379: .*m1:6379: timeout.*m2:6379: timeout/);
    });

    it('throws LOCK_TIMEOUT if that is refused', async () => {
      const lock = await open(ONE_RETRY);
      const call = acquire(lock);
      await hangBriefly(lock);

      await masters.run(thrownBy(call, ConflictException, 'LOCK_TIMEOUT'));
    });
  });
});
