import { expect } from 'chai';
import { ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import type { Lease } from '../../../lib';
import { describeOnMasters } from '../../support/onMasters';
import { until } from '../../support/until';
import { LONG, setForeignLock, thrownBy, useLocks, valuesOn } from '../../support/locks';
import { inBackground } from '../../support/waiting';
import { endMs, lastEndMs } from './endMs';
import { trackHolder } from '../../support/trackHolder';

/** The TTL of an auto-renewed lease. The test process can stall for half of it without losing the lock. */
const RENEWED_MS = 3000;
const LONGER = 120_000;

describeOnMasters('A lease', (fixture) => {
  const locks = useLocks();
  const open = locks.opener(fixture, { retry_timeout: 10 });
  const held = (lease: Lease | null): Lease => lease ?? expect.fail('the lock is held by someone else');
  const isGone = async (...keys: readonly string[]): Promise<boolean> => {
    const values = await Promise.all(keys.map((key) => valuesOn(fixture.running, key)));
    return values.flat().every((value) => value === null);
  };
  const isEverywhere = async (key: string): Promise<boolean> => !(await valuesOn(fixture.running, key)).includes(null);

  it('is granted for a free key, and tryAcquireLease returns null for a held one', async () => {
    const [lock, other] = [await open(), await open()];
    const lease = held(await lock.tryAcquireLease('123', 'key', LONG));

    expect(lease.keys).to.eql(['key']);
    expect(lease.isValid()).to.equal(true);
    expect(lease.remaining()).to.be.within(LONG - 10_000, LONG * 0.99 - 2);
    expect(lock.getStatus().held).to.equal(1);
    expect(await lock.tryAcquireLease('123', 'key', LONG)).to.equal(null);
    expect(await other.tryAcquireLease('123', 'key', LONG)).to.equal(null);
    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(false);
  });

  it('is acquired by a waiter after its release', async () => {
    const [holder, other] = [await open(), await open()];
    const lease = await holder.acquireLease('123', 'key', LONG);
    const waiting = [holder, other].map((lock) => lock.acquireLease('123', 'key', LONG, { timeout: LONG }));
    expect((await lease.release()).kind).to.equal('released');
    const first = await Promise.race(waiting);
    expect(first.isValid()).to.equal(true);
    await first.release();

    for (const next of await Promise.all(waiting)) if (next !== first) expect(next.isValid()).to.equal(true);
  });

  it('is released once, with a result for each master @real-masters', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(() => isEverywhere('key'), 'every master has the lock');
    const { signal } = lease;
    const outcome = await lease.release();

    expect(outcome.kind).to.equal('released');
    expect(outcome.masters.map(({ address }) => address)).to.eql(
      fixture.connections().map(({ host, port }) => `${host}:${port}`),
    );
    expect(outcome.masters.filter(({ answer }) => answer === 'released').length).to.be.above(fixture.size / 2);
    expect(await lease.release()).to.equal(outcome);
    await until(() => isGone('key'), 'no master has the lock');
    expect({ isValid: lease.isValid(), remaining: lease.remaining(), isLost: signal.aborted }).to.eql({
      isValid: false,
      remaining: 0,
      isLost: false,
    });
    expect(lock.getStatus().held).to.equal(0);
    await thrownBy(lease.extend(LONG), InvalidStateException, 'NOT_HELD');
  });

  it('stays valid if the signal passed to acquireLease aborts afterwards', async () => {
    const lock = await open();
    const controller = new AbortController();
    const lease = await lock.acquireLease('123', 'key', LONG, { timeout: LONG, signal: controller.signal });
    controller.abort();
    expect(lease.isValid()).to.equal(true);
    await lease.extend(LONG);

    expect((await lease.release()).kind).to.equal('released');
    await until(() => isGone('key'), 'no master has the lock');
  });

  it("reports expired or lost on release, and does not touch the next holder's lock @real-masters", async () => {
    const [lock, other] = [await open(), await open()];
    const lease = await lock.acquireLease('123', 'key', 60, { timeout: LONG });
    await other.acquireLease('123', 'key', LONG, { timeout: LONG });
    const isStillHeld = await trackHolder(fixture.running, 'key');
    expect((await lease.release()).kind).to.equal('expired');

    const second = await lock.acquireLease('123', 'second', LONG);
    await Promise.all(fixture.running.map((master) => master.command('DEL', 'second')));
    await Promise.all(fixture.running.map((master) => setForeignLock(master, 'second')));
    expect((await second.release()).kind).to.equal('lost');
    expect(new Set(await valuesOn(fixture.running, 'second'))).to.eql(new Set(['theirs']));
    expect(await isStillHeld()).to.equal(true);
  });

  it('can be extended to a longer or a shorter TTL', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(() => isEverywhere('key'), 'every master has the lock');
    for (const ttlMs of [LONGER, 20_000]) {
      await lease.extend(ttlMs);
      expect(lease.remaining()).to.be.within(ttlMs - 10_000, ttlMs);
      for (const master of fixture.running) {
        await until(async () => {
          const pttl = Number(await master.command('PTTL', 'key'));
          return pttl > ttlMs - 10_000 && pttl <= ttlMs;
        }, `the master has a TTL of about ${ttlMs} ms`);
      }
    }
    expect(lease.signal.aborted).to.equal(false);
  });

  it('is lost for good, and aborts its signal, when a quorum no longer holds it', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    await until(() => isEverywhere('key'), 'every master has the lock');
    const { signal } = lease;
    // Delete the key on just enough masters to leave no quorum.
    const blocking = Math.ceil(fixture.size / 2);
    await Promise.all(fixture.running.slice(-blocking).map((master) => master.command('DEL', 'key')));
    const thrown = await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');

    expect(signal.reason).to.equal(thrown);
    expect(thrown.details.getAsString('key')).to.equal('key');
    expect(lease.isValid()).to.equal(false);
    expect(lock.getStatus().held).to.equal(0);
    await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');
    await until(() => isGone('key'), 'no master has the lock');
    expect((await lease.release()).kind).to.equal('expired');
    expect(held(await lock.tryAcquireLease('123', 'key', LONG)).isValid()).to.equal(true);
  });

  it('is renewed until its release with autoRenew', async () => {
    const [lock, other] = [await open(), await open()];
    const lease = await lock.acquireLease('123', 'key', RENEWED_MS, { autoRenew: true, timeout: LONG });
    const firstEndMs = endMs(lease);
    const { signal } = lease;
    const nextLease = inBackground(other.acquireLease('123', 'key', LONG, { timeout: LONG }));
    // Each renewal moves the deadline by a third of the TTL, unless it is late.
    await until(() => endMs(lease) > firstEndMs + RENEWED_MS / 2, 'the lease is renewed twice');
    expect({ isValid: lease.isValid(), isLost: signal.aborted, waiters: other.getStatus().waiters }).to.eql({
      isValid: true,
      isLost: false,
      waiters: 1,
    });
    await lease.release();

    expect((await nextLease).isValid()).to.equal(true);
  });

  it('is not renewed beyond maxHold, nor without autoRenew', async () => {
    const lock = await open();
    const maxHold = RENEWED_MS + 500;
    // Acquire both at once to save time.
    const [plain, capped] = await Promise.all([
      lock.acquireLease('123', 'plain', 300, { timeout: LONG }),
      lock.acquireLease('123', 'capped', RENEWED_MS, { autoRenew: true, maxHold, timeout: LONG }),
    ]);
    const acquiredMs = performance.now();
    const cappedFirstEndMs = endMs(capped);
    expect(await lastEndMs(plain)).to.be.at.most(acquiredMs + 300);
    expect(plain.signal.reason).to.include({ code: 'LOCK_LOST' });

    let cappedEndsMs = 0;
    await until(() => (cappedEndsMs = endMs(capped)) > cappedFirstEndMs + 100, 'the lease is renewed');
    expect(cappedEndsMs).to.be.at.most(acquiredMs + maxHold);
  });
});
