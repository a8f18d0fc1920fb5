import { expect } from 'chai';
import { spy, stub } from 'sinon';
import { type Lease, oncePer, type RedisLock } from '../../../lib';
import { LockCopier } from '../../../lib/admission/LockCopier';
import { heartbeatIntervalMs } from '../../../lib/admission/membership';
import { CHECK_LOCKS } from '../../../lib/protocol/checkLocks';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { isReady } from '../../support/readiness';
import { GUARD_MS, hasKey, restartEmpty, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

const TTL_MS = 5 * GUARD_MS;

const keysOf = (name: string, count: number): string[] => Array.from({ length: count }, (_, n) => `${name} ${n}`);

function restartWithData(server: SimulatedServer): void {
  server.crash();
  server.start('kept');
}

describe('A lock whose TTL exceeds the restart guard', () => {
  const masters = useVirtualMasters();
  let holder: RedisLock;
  let rival: RedisLock;
  beforeEach(async () => {
    holder = await masters.open({ logger: { warn() {} } });
    rival = await masters.open({ logger: { warn() {} } });
  });

  const acquire = (lock: RedisLock, keys: string | string[] = 'key', ttlMs = TTL_MS): Promise<Lease> =>
    masters.run(lock.acquireLease(null, keys, ttlMs));
  const isFree = async (key = 'key'): Promise<boolean> => {
    const lease = await masters.run(rival.tryAcquireLease(null, key, GUARD_MS));
    if (lease !== null) await masters.run(lease.release());
    return lease !== null;
  };
  const waitOutQuarantine = async (): Promise<void> => {
    await masters.advance(SETTLING_MS);
    await masters.advanceUntil(() => isReady(holder) && isReady(rival), 2 * GUARD_MS);
  };
  /** Deletes the key on all masters, as an operator might. The masters keep no record of that. */
  const deleteKey = (): void => masters.all.forEach(({ keyspace }) => keyspace.delete('key'));

  it('is held for its whole TTL although all masters lose their data twice, and no longer', async () => {
    const lease = await acquire(holder, ['key', 'other']);
    for (let loss = 0; loss < 2; loss++) {
      masters.all.forEach(restartEmpty);
      await waitOutQuarantine();
    }
    await masters.advance(lease.remaining() - 100);
    expect([await isFree(), await isFree('other'), lease.isValid()]).to.deep.equal([false, false, true]);

    // The masters' copies last for the allowed drift on top of the validity.
    await masters.advanceUntil(() => !lease.isValid());
    await masters.advance(0.005 * TTL_MS);
    expect(await isFree()).to.equal(false);
    await masters.advance(0.02 * TTL_MS);
    expect(await isFree()).to.equal(true);
  });

  it('is written back if it is the run marker of a process that still runs', async () => {
    const tick = (lock: RedisLock): Promise<unknown> => masters.run(oncePer(lock.mutex('job'), TTL_MS, () => 'ran'));
    await tick(holder);
    masters.all.forEach(restartEmpty);
    await waitOutQuarantine();

    expect(await tick(rival)).to.equal(null);
  });

  it('is written back together with hundreds of others, once to each master', async () => {
    const keys = keysOf('key', 450);
    await masters.run(Promise.all(keys.map((key) => holder.acquireLease(null, key, TTL_MS))));
    const write = spy(LockCopier.prototype, 'writeUnclaimed');
    masters.all.forEach(restartEmpty);
    await waitOutQuarantine().finally(() => write.restore());

    expect(keys.filter((key) => !masters.all.every((server) => hasKey(server, key)))).to.deep.equal([]);
    expect(write.args.flatMap(([, , locks]) => locks)).to.have.lengthOf(3 * keys.length);
  });

  it('is written back after a write has failed', async () => {
    await acquire(holder);
    const write = stub(LockCopier.prototype, 'writeUnclaimed').rejects(new Error('lost'));
    masters.all.forEach(restartEmpty);
    await masters.advance(SETTLING_MS).finally(() => write.restore());
    await waitOutQuarantine();

    expect([write.called, await isFree()]).to.deep.equal([true, false]);
  });

  it('replaces the token of an earlier holder that a snapshot has brought back', async () => {
    const earlier = await acquire(rival, 'key', 2 * GUARD_MS);
    for (const server of masters.all) server.save();
    await masters.run(earlier.release());
    await masters.advance(1_000);
    const lease = await acquire(holder);
    for (const server of masters.all) {
      server.crash();
      server.start('snapshot');
    }
    await masters.advance(3 * GUARD_MS);

    expect([await isFree(), lease.isValid()]).to.deep.equal([false, true]);
  });

  it('is written back after a key that looked like a new holder has expired', async () => {
    await acquire(holder);
    await acquire(holder, 'other');
    const write = spy(LockCopier.prototype, 'writeUnclaimed');
    masters.all.forEach(restartEmpty);
    masters.at(0).keyspace.set('key', 'of another library', masters.at(0).clockMs() + SETTLING_MS);
    await waitOutQuarantine().finally(() => write.restore());

    expect(await isFree()).to.equal(false);
    expect(write.args.flatMap(([, , locks]) => locks)).to.have.lengthOf(2 * 3);
  });

  it('is free after the quarantine if its holder has released it meanwhile, and has exited', async () => {
    const lease = await acquire(holder, ['key', 'other']);
    masters.all.forEach(restartEmpty);
    await masters.advance(SETTLING_MS);
    await masters.run(lease.release());
    await masters.run(holder.close(null));
    await masters.advanceUntil(() => isReady(rival), 2 * GUARD_MS);

    expect([await isFree(), await isFree('other')]).to.deep.equal([true, true]);
  });

  it('is not written if it is released while the masters are asked about it', async () => {
    const lease = await acquire(holder);
    const receive = spy(masters.at(0), 'receive');
    masters.all.forEach(restartEmpty);
    await masters.advanceUntil(() => receive.args.some(([, text]) => text.includes(CHECK_LOCKS.sha)));
    await masters.run(lease.release());
    await masters.advance(SETTLING_MS);

    expect(masters.all.filter((server) => hasKey(server, 'key'))).to.have.lengthOf(0);
  });

  for (const [how, leave] of [
    ['kept', (lease: Lease) => lease.release({ keepFor: TTL_MS })],
    ['handed over', (lease: Lease) => Promise.resolve(lease.handOver())],
  ] as const) {
    it(`stays if it is ${how} after it has been written back`, async () => {
      const lease = await acquire(holder);
      masters.all.forEach(restartEmpty);
      await masters.advance(SETTLING_MS);
      await masters.run<unknown>(leave(lease));
      await waitOutQuarantine();

      expect(await isFree()).to.equal(false);
    });
  }

  it('is released as usual after the quarantine', async () => {
    const lease = await acquire(holder);
    masters.all.forEach(restartEmpty);
    await waitOutQuarantine();

    expect((await masters.run(lease.release())).kind).to.equal('released');
  });

  for (const emptyCount of [0, 1, 2]) {
    const restartAll = (): void =>
      masters.all.forEach((server, index) => (index < emptyCount ? restartEmpty : restartWithData)(server));

    it(`stays away after a forced release, if all masters restart at once, ${emptyCount} of them empty`, async () => {
      const { signal } = await acquire(holder);
      await masters.run(rival.forceRelease('key'));
      restartAll();
      await waitOutQuarantine();

      expect(await isFree()).to.equal(true);
      expect(signal.reason).to.have.property('code', 'LOCK_LOST');
    });

    it(`leaves the key to a new holder, if all masters restart at once, ${emptyCount} of them empty`, async () => {
      const former = await acquire(holder);
      deleteKey();
      const current = await acquire(rival);
      restartAll();
      await waitOutQuarantine();

      await masters.run(current.extend(TTL_MS));
      await masters.run(current.release());
      expect([await isFree(), former.isValid()]).to.deep.equal([true, false]);
    });
  }

  it('is not written back before a majority can say whether it was released by force', async () => {
    await acquire(holder);
    await masters.run(rival.forceRelease('key'));
    for (const server of masters.all) server.crash();
    masters.at(0).start('lost');
    await masters.advance(SETTLING_MS);

    expect(hasKey(masters.at(0), 'key')).to.equal(false);
  });

  it('is left to the copy if only one master loses its data', async () => {
    await acquire(holder);
    const write = spy(LockCopier.prototype, 'writeUnclaimed');
    restartEmpty(masters.at(0));
    await waitOutQuarantine().finally(() => write.restore());

    expect([hasKey(masters.at(0), 'key'), write.called]).to.deep.equal([true, false]);
  });

  it('is verified only while too few masters have it, and only once at a time', async () => {
    const verify = stub(await acquire(holder, ['key', 'other']), 'verify').returns(new Promise(() => {}));
    for (const key of ['key', 'other']) masters.at(0).keyspace.delete(key);
    await masters.advance(GUARD_MS);
    expect(verify.callCount).to.equal(0);

    masters.at(1).keyspace.delete('key');
    await masters.advance(GUARD_MS);
    expect(verify.callCount).to.equal(1);
  });

  it('waits for its turn to be checked behind thousands of others', async () => {
    for (const name of ['a', 'b', 'c']) await acquire(holder, keysOf(name, 500));
    const { signal } = await acquire(holder);
    deleteKey();
    const receive = spy(masters.at(0), 'receive');
    const heartbeatMs = heartbeatIntervalMs(GUARD_MS);
    await masters.advanceUntil(() => signal.aborted, 3 * heartbeatMs);
    receive.resetHistory();
    await acquire(holder, 'another');
    await masters.advance(4 * heartbeatMs);

    // Two of these heartbeats check ten pages each, and the other two check one.
    expect(receive.args.filter(([, text]) => text.includes(CHECK_LOCKS.sha)).length).to.be.within(12, 32);
  });

  it('is not written back if its process has since been granted one of its keys again', async () => {
    await acquire(holder, ['key', 'other']);
    deleteKey();
    const later = await acquire(holder);
    masters.all.forEach(restartEmpty);
    await waitOutQuarantine();

    expect([await isFree('other'), (await masters.run(later.release())).kind, await isFree()]).to.eql([
      true,
      'released',
      true,
    ]);
  });

  it('is reported lost soon after it is deleted, and so stays away if all masters then lose their data', async () => {
    const { signal } = await acquire(holder);
    await masters.advance(GUARD_MS);
    deleteKey();
    await masters.advanceUntil(() => signal.aborted, GUARD_MS / 5);
    masters.all.forEach(restartEmpty);
    await waitOutQuarantine();

    expect(await isFree()).to.equal(true);
  });

  it('is the only kind that costs a check or a write', async () => {
    await acquire(holder, 'key', GUARD_MS);
    const receive = spy(masters.at(0), 'receive');
    await masters.advance(SETTLING_MS);
    masters.all.forEach(restartEmpty);
    await masters.advance(SETTLING_MS);

    expect(receive.args.map(([, text]) => text).join())
      .to.include('redlock:guard')
      .and.not.include(CHECK_LOCKS.sha);
    expect(hasKey(masters.at(0), 'key')).to.equal(false);
  });
});
