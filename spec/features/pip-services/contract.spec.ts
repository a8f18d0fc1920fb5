import { expect } from 'chai';
import { ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { awakeMs } from '../../support/AwakeClock';
import { describeOnMasters } from '../../support/onMasters';
import { until } from '../../support/until';
import { existsOnAll, existsOnNone, LONG, thrownBy, useLocks, valuesOn } from '../../support/locks';

describeOnMasters('A lock', (fixture) => {
  const locks = useLocks();
  const open = locks.opener(fixture, { retry_timeout: 10 });

  it('is granted for a free key, and denied to everybody for a held key', async () => {
    const [first, second] = [await open(), await open()];

    expect(await first.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(await second.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(await first.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(await second.tryAcquireLock('123', 'another key', LONG)).to.equal(true);
  });

  it('is free after its release', async () => {
    const [first, second] = [await open(), await open()];
    for (const lock of [first, second, second, first]) {
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
      await lock.releaseLock('123', 'key');
      await until(() => existsOnNone(fixture.running, 'key'), 'no master has the lock');
    }
  });

  it('can be released twice, or without being held, with no effect on other instances', async () => {
    const [first, second] = [await open(), await open()];
    await first.acquireLock('123', 'key', LONG);
    await first.releaseLock('123', 'key');
    await first.releaseLock('123', 'key');
    await second.acquireLock('123', 'key', LONG);
    await first.releaseLock('123', 'key');
    await first.releaseLock('123', 'never held');

    expect(await first.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(second.getStatus().held).to.equal(1);
  });

  it('is granted to a waiter after its release', async () => {
    const [holder, waiter] = [await open(), await open()];
    await holder.acquireLock('123', 'key', LONG);
    let isHeld = false;
    const waiting = waiter.acquireLock('123', 'key', LONG, LONG).then(() => (isHeld = true));
    await awaitReplies(waiter);
    expect({ isHeld, ...waiter.getStatus() }).to.include({ isHeld: false, waiters: 1 });
    await holder.releaseLock('123', 'key');
    await waiting;

    expect(waiter.getStatus()).to.include({ held: 1, waiters: 0 });
    expect(await holder.tryAcquireLock('123', 'key', LONG)).to.equal(false);
  });

  it('is denied to tryAcquireLock while callers of the same instance wait for it', async () => {
    const [holder, waiter] = [await open(), await open({ retry_timeout: LONG, retry_jitter: 0, notify: false })];
    await holder.acquireLock('123', 'key', LONG);
    const waiting = thrownBy(waiter.acquireLock('123', 'key', LONG, LONG), InvalidStateException, 'CLOSED');
    await awaitReplies(waiter);
    await holder.releaseLock('123', 'key');

    expect(await waiter.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(await holder.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    await waiter.close('123');
    await waiting;
  });

  it('causes a LOCK_TIMEOUT when it is not released in time @real-masters', async () => {
    const [holder, waiter] = [await open(), await open()];
    await holder.acquireLock('123', 'key', LONG);
    const startedMs = performance.now();
    const timedOut = thrownBy(waiter.acquireLock('123', 'key', LONG, 80), ConflictException, 'LOCK_TIMEOUT');
    expect(await awakeMs(() => timedOut)).to.be.below(1000);
    const thrown = await timedOut;

    expect(performance.now() - startedMs).to.be.at.least(80);
    expect(thrown.details.getAsString('key')).to.equal('key');
    expect(thrown.details.getAsString('masters')).to.match(/127\.0\.0\.1:\d+: [^\d(]+ \d+ ms/);
    expect(waiter.getStatus()).to.include({ held: 0, waiters: 0 });
  });

  it('expires after its TTL', async () => {
    const [first, second] = [await open(), await open()];
    const startedMs = performance.now();
    // Pass a timeout, because on a busy machine a short TTL may expire before the attempt completes.
    await first.acquireLock('123', 'key', 150, LONG);
    await until(() => second.tryAcquireLock('123', 'key', LONG), 'the key is free');

    // The server's clock has a resolution of 1 ms.
    expect(performance.now() - startedMs).to.be.at.least(148);
    expect(await first.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(first.getStatus().held).to.equal(0);
    await first.acquireLock('123', 'own', 50, LONG);
    await until(() => first.tryAcquireLock('123', 'own', LONG), 'the key is free for the same instance');
  });

  it('does not affect the next holder when it is released after its TTL', async () => {
    const [first, second] = [await open(), await open()];
    await first.acquireLock('123', 'key', 50, LONG);
    await second.acquireLock('123', 'key', LONG, LONG);
    const before = await valuesOn(fixture.running, 'key');
    await first.releaseLock('123', 'key');

    expect(await first.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    // Only check the majority. A minority may still have had the first token, or one from a rolled-back attempt.
    const token = before.find((value) => 2 * before.filter((same) => same === value).length > before.length);
    expect(token, 'the lock of the next holder').to.be.a('string');
    for (const [index, value] of (await valuesOn(fixture.running, 'key')).entries()) {
      if (before[index] === token) expect(value).to.equal(token);
    }
  });

  it('is stored under its prefix and key, with a token and a TTL', async () => {
    const lock = await open({ key_prefix: 'my app:' });
    await lock.acquireLock('123', 'key', LONG);
    await until(() => existsOnAll(fixture.running, 'my app:key'), 'every master has the lock');

    const tokens = await valuesOn(fixture.running, 'my app:key');
    expect(tokens[0]).to.be.a('string').and.have.length.above(15);
    expect(new Set(tokens).size).to.equal(1);
    for (const master of fixture.running) {
      expect(await master.command('PTTL', 'my app:key')).to.be.within(LONG - 10_000, LONG);
      expect(await master.command('EXISTS', 'key')).to.equal(0);
    }
    await lock.releaseLock('123', 'key');
    await lock.acquireLock('123', 'key', LONG);
    expect(await valuesOn(fixture.running, 'my app:key')).to.not.include(tokens[0]);
  });
});

/** Waits for the replies to everything that the instance has sent so far. Each master replies in order. */
async function awaitReplies(lock: RedisLock): Promise<void> {
  await lock.acquireLock('123', 'unrelated', LONG);
  await lock.releaseLock('123', 'unrelated');
}
