import { expect } from 'chai';
import { encodeAcquire } from '../../lib/protocol/acquire';
import { LUA } from '../../lib/storage/scripts.generated';
import { addressesOf, LONG, useLocks, useMasters } from '../support/locks';

describe('The delayed first try of an acquire whose lock is held by now', () => {
  const locks = useLocks();
  const masters = useMasters(1);

  it('keeps that lock if the master has no memory for the fencing token', async () => {
    const master = masters[0] ?? expect.fail('there is no master');
    const lock = await locks.open({ connections: addressesOf(masters) });
    await lock.acquireLease(null, 'key', LONG);
    const token = String(await master.command('GET', 'key'));
    const args = encodeAcquire({
      keys: ['key'],
      token,
      ttlMs: 1000,
      fencingToken: Date.now() * 1000,
      queueEntry: null,
    });

    await master.command('CONFIG', 'SET', 'maxmemory', '1');
    try {
      const outcome = await master.command('EVAL', LUA.acquireMutex, 1, 'key', ...args, '').catch(String);
      expect(outcome).to.include('OOM');
    } finally {
      await master.command('CONFIG', 'SET', 'maxmemory', '0');
    }
    expect(await master.command('GET', 'key')).to.equal(token);
  });
});
