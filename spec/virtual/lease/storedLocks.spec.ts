import { expect } from 'chai';
import { spy, stub } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { MasterError } from '../../../lib/protocol/errors';
import type { Master } from '../../../lib/master/Master';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { codeOf } from '../../support/codeOf';
import { isReady } from '../../support/readiness';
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

  async function hold(keys: readonly string[] = ['key']): Promise<Lease> {
    const lease = await masters.run(lock.acquireLease(null, keys, GUARD_MS, { autoRenew: false }));
    await masters.advanceUntil(() => !holders().includes(false));
    return lease;
  }

  it('is not extended if another client has taken the first of its keys', async () => {
    const lease = await hold(['key', 'last key']);
    for (const { keyspace } of masters.all) keyspace.set('key', 'theirs');

    expect(await masters.run(codeOf(lease.extend(GUARD_MS)))).to.equal('LOCK_LOST');
    expect(masters.all.map(({ keyspace }) => keyspace.get('key')?.value)).to.eql(['theirs', 'theirs', 'theirs']);
  });

  it('gets no fencing token in a second round if another client has taken the key since the first', async () => {
    for (const server of masters.all) setHighestFencingToken(server, 2 * Date.now() * 1000);
    const acquiring = lock.tryAcquireLease(null, 'key', GUARD_MS, { fencing: true });
    await masters.advanceUntil(() => !holders().includes(false));
    for (const { keyspace } of masters.all) keyspace.set('key', 'theirs');

    expect(await masters.run(acquiring.catch(() => null))).to.equal(null);
  });

  it('can still be adopted after an adoption has failed with NO_QUORUM', async () => {
    const nextHolder = await masters.open({ node_timeout: 200 });
    const handedOver = (await hold()).handOver();
    for (const server of masters.all) server.hang(1_000);
    expect(await masters.run(codeOf(nextHolder.adoptLease(null, handedOver)))).to.equal('NO_QUORUM');
    await masters.advanceUntil(() => isReady(nextHolder), GUARD_MS / 2);

    expect((await masters.run(nextHolder.adoptLease(null, handedOver))).isValid()).to.equal(true);
  });

  it('is removed from a minority that still has it when a release with keepFor finds it lost', async () => {
    const lease = await hold();
    for (const { keyspace } of [a, b]) keyspace.delete('key');
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(SETTLING_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  it('stays for a keepFor that counts from the release, and not from the acquire', async () => {
    const lease = await hold();
    await masters.advance(0.4 * GUARD_MS);
    await masters.run(lease.release({ keepFor: 0.8 * GUARD_MS }));
    await masters.advance(0.7 * GUARD_MS);
    expect(holders()).to.eql([true, true, true]);

    await masters.advance(0.2 * GUARD_MS);
    expect(holders()).to.eql([false, false, false]);
  });

  it('ends without an error if its keepFor has passed while the release was waiting for capacity', async () => {
    const lease = await hold();
    for (const server of masters.all) masters.delayReplies(server, 100);
    const others = Array.from({ length: MAX_CONCURRENT_ROUNDS }, (_, index) =>
      lock.acquireLock(null, `${index}`, GUARD_MS),
    );
    await masters.advance(10);
    const outcome = await masters.run(lease.release({ keepFor: 50 }));
    await masters.run(Promise.all(others));
    await masters.advance(50);

    expect([outcome.kind, ...holders()]).to.eql(['kept', false, false, false]);
  });

  it('stays for all of keepFor, although a master has not confirmed that', async () => {
    const lease = await hold();
    c.crash();
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(0.995 * GUARD_MS);

    expect(holders().slice(0, 2)).to.eql([true, true]);
  });

  it('is shortened to its keepFor on a master that has missed that, and not removed early', async () => {
    const lease = await hold();
    c.crash();
    await masters.run(lease.release({ keepFor: GUARD_MS / 2 }));
    c.start('kept');
    await masters.advance(0.498 * GUARD_MS);
    expect(holders()[2]).to.equal(true);
    await masters.advance(0.02 * GUARD_MS);
    expect(holders()).to.eql([false, false, false]);
  });

  it('is shortened to the same end if the other masters confirm the keepFor late', async () => {
    const lease = await hold();
    c.crash();
    masters.delayReplies(masters.at(0), 0.04 * GUARD_MS);
    await masters.run(lease.release({ keepFor: GUARD_MS / 2 }));
    c.start('kept');
    await masters.advance(0.48 * GUARD_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  it('ends with its keepFor on a hung master that runs the acquire late', async () => {
    c.hang(GUARD_MS / 2);
    const lease = await masters.run(lock.acquireLease(null, 'key', GUARD_MS, { autoRenew: false }));
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(0.9 * GUARD_MS);
    expect(holders()).to.eql([true, true, true]);
    await masters.advance(0.12 * GUARD_MS);
    expect(holders()).to.eql([false, false, false]);
  });

  it('ends with its keepFor on a hung master that runs the extension late', async () => {
    const lease = await hold();
    c.hang(GUARD_MS / 2);
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(1.02 * GUARD_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  it('ends with its keepFor on a hung master, however many other locks are kept', async () => {
    const keys = Array.from({ length: 100 }, (_, index) => `job ${index}`);
    c.hang(GUARD_MS / 2);
    const keep = async (key: string): Promise<unknown> =>
      (await lock.mutex(key, { ttl: GUARD_MS }).acquire()).release({ keepFor: GUARD_MS });
    await masters.run(Promise.all(keys.map(keep)));
    await masters.advance(1.05 * GUARD_MS);

    expect(keys.filter((key) => hasKey(c, key))).to.eql([]);
  });

  for (const isMissed of [true, false]) {
    const outcome = isMissed
      ? 'is shortened again if another master has missed its keepFor'
      : 'is not repeated otherwise';
    it(`${outcome}, when a server with the old TTL takes over just after confirming it`, async () => {
      const lease = await hold();
      const token = c.keyspace.get('key')?.value as string;
      if (isMissed) masters.delayReplies(a, 1_000);
      await masters.run(lease.release({ keepFor: GUARD_MS / 2 }));
      await masters.advance(1_000);
      c.crash();
      c.keyspace.set('key', token, Date.now() + GUARD_MS);
      c.start('kept');
      await masters.advance(0.43 * GUARD_MS);

      // If every keepFor were remembered, they would push the real releases out of the list of recent ones.
      expect(holders()).to.eql([false, false, !isMissed]);
    });
  }

  it('ends with its keepFor on a hung master that has the lock only from a recovery', async () => {
    c.crash();
    await masters.advance(SETTLING_MS);
    const lease = await masters.run(lock.acquireLease(null, 'key', GUARD_MS, { autoRenew: false }));
    c.start('lost');
    await masters.advanceUntil(() => isReady(lock), GUARD_MS / 2);
    expect(holders()).to.eql([true, true, true]);
    c.hang(GUARD_MS / 4);
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(1.02 * GUARD_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  it('ends with its keepFor on a master that has hung since a renewal, and never got the keepFor', async () => {
    const lease = await hold();
    c.hang(GUARD_MS / 2);
    await masters.run(lease.extend(GUARD_MS));
    await masters.advance(SETTLING_MS);
    await masters.run(lease.release({ keepFor: GUARD_MS }));
    await masters.advance(1.02 * GUARD_MS);

    expect(holders()).to.eql([false, false, false]);
  });

  for (const [keepFor, isTracked] of [
    [GUARD_MS, false],
    [GUARD_MS / 2, true],
  ] as const) {
    const name = isTracked ? 'is remembered' : 'costs nothing';
    it(`${name} for a master that was away throughout, with a keepFor of ${keepFor / GUARD_MS} TTLs`, async () => {
      c.crash();
      await masters.advance(SETTLING_MS);
      const mutex = lock.mutex('key', { ttl: GUARD_MS });
      const absent = (await mutex.session({})).masterSet.masters[2] as Master;
      const addOrphan = spy(absent.orphans, 'add');
      await masters.run((await masters.run(mutex.acquire())).release({ keepFor }));
      await masters.advance(100);

      expect(addOrphan.called).to.equal(isTracked);
    });
  }

  it('counts as a possible copy, which gives way at the limit on memory, on a master that denies its key', async () => {
    const mutex = lock.mutex('key', { ttl: GUARD_MS });
    const rejecting = (await mutex.session({})).masterSet.masters[2] as Master;
    const denial = new MasterError('m2', 'no-permission', 'denied', { replyCode: 'NOPERM' });
    stub(rejecting, 'run').rejects(denial);
    stub(rejecting, 'runAcquire').rejects(denial);
    stub(rejecting, 'runWithoutAdmission').rejects(denial);
    const addOrphan = spy(rejecting.orphans, 'add');
    const lease = await masters.run(mutex.acquire());
    await masters.run(lease.release({ keepFor: GUARD_MS / 2 }));
    await masters.advance(100);

    expect(addOrphan.firstCall.args[0].isCopy).to.equal(true);
  });

  it("does not pass for this process's leftover while it is kept, so that a job is not reported as undecided", async () => {
    const lease = await hold();
    c.crash();
    await masters.run(lease.release({ keepFor: GUARD_MS / 2 }));
    await masters.advance(100);
    const absent = (await lock.mutex('key').session({})).masterSet.masters[2] as Master;
    expect(absent.orphans.cleaner.locks.dueOn(['key'])).to.have.length(0);
    await masters.advance(0.51 * GUARD_MS);
    expect(absent.orphans.cleaner.locks.dueOn(['key'])).to.have.length(1);
  });

  it('is not deleted as an orphan while it is held, although the reply to its acquire was lost', async () => {
    masters.delayReplies(c, 1_000);
    await hold();
    await masters.advance(2 * SETTLING_MS);

    expect(holders()).to.eql([true, true, true]);
  });
});
