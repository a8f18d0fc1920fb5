import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { BadRequestException, ConflictException } from 'pip-services4-commons-node';
import type { LeaseHandover } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, existsOnAll, LONG, thrownBy, useLocks, useMasters, valuesOn } from '../../support/locks';
import { QUIET, TYPESCRIPT } from '../../support/typescript';

const FIXTURE = join(__dirname, 'fixtures/adopt.ts');

describe('A lease that is handed over', function () {
  // Starting a child process can be slow on a busy machine.
  this.timeout(300_000);

  const locks = useLocks(Infinity);
  const masters = useMasters(3);
  const children: ChildProcess[] = [];
  afterEach(async () => {
    for (const child of children.splice(0)) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const exited = once(child, 'exit');
      child.kill('SIGKILL');
      await exited;
    }
  });

  const config = () => ({
    connections: addressesOf(masters),
    options: { retry_timeout: 10, node_timeout: LONG },
  });

  /** Starts a process that adopts the lease. `next` returns its next line of output, and `proceed` makes it release. */
  function adoptElsewhere(handedOver: LeaseHandover): { next(): Promise<unknown>; proceed(): void } {
    const args = [...TYPESCRIPT, QUIET, FIXTURE, JSON.stringify(config()), JSON.stringify(handedOver)];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    children.push(child);
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    return {
      next: async () => JSON.parse(String((await lines.next()).value)) as unknown,
      proceed: () => child.stdin.write('go on\n'),
    };
  }

  it("gets its full TTL back if the previous holder's maxHold had shortened it", async () => {
    const [lock, other] = [await locks.open(config()), await locks.open(config())];
    const lease = await lock.acquireLease('123', 'key', LONG, { maxHold: LONG });
    await lease.extend(10 * LONG);
    expect(lease.remaining()).to.be.below(LONG);
    const adopted = await other.adoptLease('123', lease.handOver());

    expect(adopted.remaining()).to.be.above(5 * LONG);
  });

  it('gets the requested TTL, even if maxHold was shorter from the start', async () => {
    const [lock, other] = [await locks.open(config()), await locks.open(config())];
    const lease = await lock.acquireLease('123', 'key', 10 * LONG, { maxHold: LONG });
    const adopted = await other.adoptLease('123', lease.handOver(), { maxHold: LONG });
    expect(adopted.remaining()).to.be.at.most(LONG);
    const next = await lock.adoptLease('123', adopted.handOver());

    expect(next.remaining()).to.be.above(5 * LONG);
  });

  it('is held by the process that adopts it, and only that process can release it @real-masters', async () => {
    const [lock, other] = [await locks.open(config()), await locks.open(config())];
    const lease = await lock.acquireLease('123', ['one', 'two'], LONG);
    await until(() => existsOnAll(masters, 'one'), 'every master has the lock');
    const held = await valuesOn(masters, 'one');
    const nextHolder = adoptElsewhere(lease.handOver());
    expect(await nextHolder.next()).to.deep.include({ keys: ['one', 'two'], held: 1 });

    expect((await lease.release()).kind).to.equal('handed-over');
    await lock.close('123');
    const taken = await valuesOn(masters, 'one');
    expect(new Set(taken).size).to.equal(1);
    expect(taken[0]).to.be.a('string').and.not.to.equal(held[0]);
    expect(await other.tryAcquireLock('123', 'two', LONG)).to.equal(false);
    nextHolder.proceed();
    expect(await nextHolder.next()).to.eql({ kind: 'released' });
    await until(() => other.tryAcquireLock('123', 'two', LONG), 'the key is free');
  });

  it('restarts its TTL on adoption @real-masters', async () => {
    const [lock, nextHolder] = [await locks.open(config()), await locks.open(config())];
    const lease = await lock.acquireLease('123', 'key', LONG);
    const handedOver = lease.handOver();
    await Promise.all(masters.map((master) => master.command('PEXPIRE', 'key', 20_000)));
    const adopted = await nextHolder.adoptLease('123', handedOver);

    expect(adopted.remaining()).to.be.above(LONG - 10_000);
    expect(nextHolder.getStatus().held).to.equal(1);
    expect(lock.getStatus().held).to.equal(0);
    expect(await nextHolder.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    await adopted.extend(LONG);
    expect((await adopted.release()).kind).to.equal('released');
    expect(await lock.tryAcquireLock('123', 'key', LONG), 'no queue entry is left').to.equal(true);
  });

  it("does not block waiters in the previous holder's process", async () => {
    const [lock, nextHolder] = [await locks.open(config()), await locks.open(config())];
    const lease = await lock.acquireLease('123', 'key', LONG);
    const waiting = lock.acquireLease('123', 'key', LONG, { timeout: LONG });
    const adopted = await nextHolder.adoptLease('123', lease.handOver());
    await adopted.release();

    expect((await waiting).isValid()).to.equal(true);
  });

  it('is told to stop, and keeps its lock, when the instance that adopted it is closed', async () => {
    const [lock, nextHolder] = [await locks.open(config()), await locks.open(config())];
    const { signal } = await nextHolder.adoptLease('123', (await lock.acquireLease('123', 'key', LONG)).handOver());
    await nextHolder.close('123');

    expect(signal.reason).to.have.property('code', 'CLOSED');
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
  });

  it('cannot be adopted after it has expired, or while someone else holds the key', async () => {
    const [lock, nextHolder] = [await locks.open(config()), await locks.open(config())];
    const handedOver = (await lock.acquireLease('123', 'key', LONG)).handOver();
    await Promise.all(masters.map((master) => master.command('DEL', 'key')));
    await thrownBy(nextHolder.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');
    const second = await lock.acquireLease('123', 'key', LONG);
    await thrownBy(nextHolder.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');

    expect(second.isValid()).to.equal(true);
    await second.extend(LONG);
    expect(nextHolder.getStatus().held).to.equal(0);
  });

  it('can be adopted by only one instance', async () => {
    const [lock, nextHolder, late] = [
      await locks.open(config()),
      await locks.open(config()),
      await locks.open(config()),
    ];
    const handedOver = (await lock.acquireLease('123', ['one', 'two'], LONG)).handOver();
    const adopted = await nextHolder.adoptLease('123', handedOver);
    await thrownBy(late.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');

    expect(adopted.isValid()).to.equal(true);
    await adopted.extend(LONG);
    expect((await adopted.release()).kind).to.equal('released');
    for (const key of ['one', 'two']) expect(await late.tryAcquireLock('123', key, LONG)).to.equal(true);
  });

  it('cannot be adopted twice by the same instance, even after a further hand-over', async () => {
    const [lock, nextHolder, next] = [
      await locks.open(config()),
      await locks.open(config()),
      await locks.open(config()),
    ];
    const handedOver = (await lock.acquireLease('123', 'key', LONG)).handOver();
    const adoptions = [nextHolder.adoptLease('123', handedOver), nextHolder.adoptLease('123', handedOver)];
    const adopted = (await Promise.allSettled(adoptions)).flatMap((result) =>
      result.status === 'fulfilled' ? [result.value] : [],
    );
    expect(adopted).to.have.length(1);
    await thrownBy(nextHolder.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');
    const handedOn = adopted[0]?.handOver() ?? expect.fail();
    await thrownBy(nextHolder.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');

    expect((await next.adoptLease('123', handedOn)).isValid()).to.equal(true);
  });

  it('is rejected if its TTL is invalid', async () => {
    const nextHolder = await locks.open(config());
    const handedOver = { keys: ['key'], token: 'token', formerTokens: [], ttl: 5, longestTtl: 5, fencingToken: null };

    await thrownBy(nextHolder.adoptLease('123', handedOver), BadRequestException, 'BAD_TTL');
  });
});
