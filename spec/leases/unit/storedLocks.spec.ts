import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, hasKey, setHighestFencingToken, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

describe('The lock of a lease on the masters', () => {
  const masters = useVirtualMasters();
  let a: SimulatedServer, b: SimulatedServer, c: SimulatedServer;
  let lock: RedisLock;

  beforeEach(async () => {
    [a, b, c] = masters.all;
    lock = await masters.open();
  });

  const holders = (): readonly boolean[] => masters.all.map((server) => hasKey(server, 'key'));
  const codeOf = (call: Promise<unknown>): Promise<unknown> =>
    masters.run(call.then(() => 'no error').catch(({ code }: { readonly code: string }) => code));

  async function hold(keys: readonly string[] = ['key']): Promise<Lease> {
    const lease = await masters.run(lock.acquireLease(null, keys, GUARD_MS, { autoRenew: false }));
    await masters.advanceUntil(() => !holders().includes(false));
    return lease;
  }

  it('is not extended if another client has taken the first of its keys', async () => {
    const lease = await hold(['key', 'last key']);
    for (const { keyspace } of masters.all) keyspace.set('key', 'theirs');

    expect(await codeOf(lease.extend(GUARD_MS))).to.equal('LOCK_LOST');
    expect(masters.all.map(({ keyspace }) => keyspace.get('key')?.value)).to.eql(['theirs', 'theirs', 'theirs']);
  });

  it('gets no fencing token in a second round if another client has taken the key since the first', async () => {
    for (const server of masters.all) setHighestFencingToken(server, 2 * Date.now() * 1000);
    const acquiring = lock.tryAcquireLease(null, 'key', GUARD_MS, { fencing: true });
    await masters.advanceUntil(() => !holders().includes(false));
    for (const { keyspace } of masters.all) keyspace.set('key', 'theirs');

    expect(await masters.run(acquiring.catch(() => null))).to.equal(null);
  });

  it('is removed from a minority that still has it when a release with keepFor finds it lost', async () => {
    const lease = await hold();
    for (const { keyspace } of [a, b]) keyspace.delete('key');
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(SETTLING_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  it('stays for all of keepFor, although a master has not confirmed that', async () => {
    const lease = await hold();
    c.crash();
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(0.995 * GUARD_MS);

    expect(holders().slice(0, 2)).to.eql([true, true]);
  });

  it('is not deleted as an orphan while it is held, although the reply to its acquire was lost', async () => {
    masters.delayReplies(c, 1_000);
    await hold();
    await masters.advance(2 * SETTLING_MS);

    expect(holders()).to.eql([true, true, true]);
  });
});
