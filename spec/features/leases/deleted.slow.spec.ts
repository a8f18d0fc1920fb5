import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { Master } from '../../support/Master';
import { describeOnMasters } from '../../support/onMasters';
import { until } from '../../support/until';
import { existsOnAll, existsOnNone, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { inBackground, NO_POLLING, untilWaiting } from '../../support/waiting';
import { trackHolder } from '../../support/trackHolder';

/** Deletes a lock directly on the masters, as an operator might. */
function deleteOn(masters: readonly Master[], key = 'key'): Promise<unknown> {
  return Promise.all(masters.map((master) => master.command('DEL', key)));
}

/** Returns how many scripts a master has run, and the names of all commands that it has executed. */
async function commandsOn(master: Master): Promise<{ readonly scripts: number; readonly names: readonly string[] }> {
  const stats = String(await master.command('INFO', 'commandstats'));
  const names = [...stats.matchAll(/cmdstat_(\w+)/g)].map(([, name]) => name ?? '');
  return { scripts: Number(/cmdstat_evalsha:calls=(\d+)/.exec(stats)?.[1] ?? 0), names };
}

const SUBJECT = 'A lock that is deleted on the masters while a caller in the same process waits for it';

describeOnMasters(SUBJECT, (fixture) => {
  const locks = useLocks();
  const open = locks.opener(fixture, { retry_timeout: 10 });

  it('is lost for its holder, and acquired by the waiter', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    const events: string[] = [];
    lease.signal.addEventListener('abort', () => events.push('lost'));
    const next = inBackground(
      lock.acquireLease('123', 'key', LONG, { timeout: LONG }).then((successor) => {
        events.push('acquired');
        return successor;
      }),
    );
    await until(() => lock.getStatus().waiters === 1, 'a caller waits');
    await deleteOn(fixture.running);
    const successor = await next;

    expect(events).to.eql(['lost', 'acquired']);
    expect(lease.signal.reason).to.include({ code: 'LOCK_LOST' });
    await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');
    expect((await lease.release()).kind).to.equal('expired');
    expect(successor.isValid()).to.equal(true);
    expect((await successor.release()).kind).to.equal('released');
  });
});

describe(`${SUBJECT}, on 3 masters`, () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { retry_timeout: 10 });

  it('is acquired by the waiter if it was held through acquireLock', async () => {
    const lock = await open();
    await lock.acquireLock('123', 'key', LONG);
    const next = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
    await until(() => lock.getStatus().waiters === 1, 'a caller waits');
    await deleteOn(masters);
    await next;

    expect(lock.getStatus()).to.include({ held: 1, waiters: 0 });
  });

  it('is lost when one of its keys was deleted', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', ['key', 'other key'], LONG);
    const { signal } = lease;
    const next = inBackground(lock.acquireLease('123', ['other key', 'key'], LONG, { timeout: LONG }));
    await until(() => lock.getStatus().waiters === 1, 'a caller waits');
    await deleteOn(masters, 'other key');

    expect((await next).isValid()).to.equal(true);
    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });

  it('is lost when only a minority of the masters still has it', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    const { signal } = lease;
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    const next = inBackground(lock.acquireLease('123', 'key', LONG, { timeout: LONG }));
    await deleteOn(masters.slice(1));

    expect((await next).isValid()).to.equal(true);
    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });

  it('is lost when another process has acquired it, and the waiter then waits for the new holder', async () => {
    const lock = await open();
    const lease = await lock.acquireLease('123', 'key', LONG);
    const { signal } = lease;
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    const next = inBackground(lock.acquireLease('123', 'key', LONG, { timeout: LONG }));
    await Promise.all(masters.map((master) => master.command('SET', 'key', 'theirs', 'PX', LONG)));
    await until(() => signal.aborted, 'the signal is aborted');
    expect(lock.getStatus()).to.include({ held: 0, waiters: 1 });
    await deleteOn(masters);

    expect((await next).isValid()).to.equal(true);
  });

  it('is written back after all masters were flushed, if it outlasts their quarantine', async () => {
    const lock = await open({ restart_guard: 1_000 });
    const lease = await lock.acquireLease('123', 'key', LONG);
    const { signal } = lease;
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    const next = inBackground(lock.acquireLease('123', 'key', LONG, { timeout: LONG }));
    await Promise.all(masters.map((master) => master.command('FLUSHALL')));
    await lock.mutex('other key', { timeout: LONG }).withLock(() => {});

    expect(lock.getStatus()).to.include({ held: 1, waiters: 1 });
    expect(signal.aborted).to.equal(false);
    await lease.release();
    expect((await next).isValid()).to.equal(true);
  });
});

for (const size of [1, 3, 5]) {
  describe(`A lock on a quorum of ${size} masters, while a caller of the same process waits for it`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    const quorum = Math.floor(size / 2) + 1;
    const open = locks.opener(masters);

    it('is verified periodically, without writes and without notifying other waiters @real-masters', async () => {
      const [lock, other] = [await open({ retry_timeout: 10 }), await open(NO_POLLING)];
      const lease = await lock.acquireLease('123', 'key', LONG);
      const { signal } = lease;
      await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
      const outside = inBackground(other.acquireLease('123', 'key', LONG, { timeout: LONG }));
      await untilWaiting(masters, 'key');
      await deleteOn(masters.slice(quorum));
      const isStillHeld = await trackHolder(masters.slice(0, quorum), 'key');
      const next = inBackground(lock.acquireLease('123', 'key', LONG, { timeout: LONG }));
      await Promise.all(masters.map((master) => master.command('CONFIG', 'RESETSTAT')));
      for (const master of masters) {
        await until(async () => (await commandsOn(master)).scripts > 0, 'the master has run the verification');
        expect((await commandsOn(master)).names).not.to.include.oneOf(['pexpire', 'publish', 'zadd']);
      }

      expect(signal.aborted).to.equal(false);
      expect(await isStillHeld()).to.equal(true);
      expect(await existsOnNone(masters.slice(quorum), 'key')).to.equal(true);
      expect(lock.getStatus()).to.include({ held: 1, waiters: 1 });
      for (const instance of [lock, other]) await instance.close('123');
      await Promise.allSettled([outside, next]);
    });
  });
}
