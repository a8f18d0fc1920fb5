import { expect } from 'chai';
import {
  BadRequestException,
  ConfigException,
  ConflictException,
  InvalidStateException,
} from 'pip-services4-commons-node';
import { Descriptor, References, type Lease, type RedisLock } from '../../../lib';
import { gate } from '../../support/gate';
import { until } from '../../support/until';
import { addressesOf, existsOnAll, existsOnNone, thrownBy, useLocks, useMasters } from '../../support/locks';

const LONG = 30_000;

describe('A holder whose instance is closed', () => {
  const locks = useLocks(LONG);
  const masters = useMasters(3);
  const open = locks.opener(masters, { retries: -1, retry_timeout: 10 });
  const isFree = (): Promise<boolean> => existsOnNone(masters, 'key');
  const abortCode = ({ signal }: Lease): unknown => (signal.reason as { readonly code?: unknown } | undefined)?.code;

  /** Starts a withLock callback that runs until `end` is called. */
  const begin = async (lock: RedisLock): Promise<{ lease: Lease; outcome: Promise<unknown>; end: () => void }> => {
    const { passed, open: end } = gate();
    let lease: Lease | null = null;
    const outcome = lock.withLock('123', 'key', LONG, async (given) => {
      lease = given;
      given.signal.addEventListener('abort', () => {});
      await passed;
      return { rows: 7 };
    });
    await until(() => lease !== null, 'the callback has started');
    return { lease: lease as unknown as Lease, outcome, end };
  };

  describe('without drain', () => {
    it('makes withLock throw CLOSED with the result', async () => {
      const lock = await open();
      const { outcome, end } = await begin(lock);
      await lock.close('123');
      end();
      const thrown = await thrownBy(outcome, InvalidStateException, 'CLOSED');

      expect(thrown).to.have.property('result').that.eqls({ rows: 7 });
      expect(thrown.details.getAsString('key')).to.equal('key');
    });

    it('has its own error passed on by withLock', async () => {
      const lock = await open();
      const { passed, open: end } = gate();
      let hasStarted = false;
      const call = lock.withLock('123', 'key', LONG, async () => {
        hasStarted = true;
        await passed;
        throw new RangeError('application error');
      });
      const outcome = call.catch((error: unknown) => error);
      await until(() => hasStarted, 'the callback has started');
      await lock.close('123');
      end();

      expect(await outcome).to.be.instanceOf(RangeError);
    });

    it('sees its signal abort within the call of close', async () => {
      const lock = await open();
      const leases = await Promise.all(['one', 'two'].map((key) => lock.acquireLease('123', key, LONG)));
      const aborts: unknown[] = [];
      for (const lease of leases) {
        lease.signal.addEventListener('abort', () => aborts.push([abortCode(lease), lease.isValid()]));
      }
      const closed = lock.close('123');

      expect(aborts).to.eql([
        ['CLOSED', false],
        ['CLOSED', false],
      ]);
      await closed;
    });

    it('gets an aborted signal if it first reads the signal after the close', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', LONG);
      await lock.close('123');

      expect(abortCode(lease)).to.equal('CLOSED');
      expect(lease.isValid()).to.equal(false);
      await thrownBy(lease.extend(LONG), InvalidStateException, 'CLOSED');
      await thrownBy(
        Promise.resolve().then(() => lease.handOver()),
        InvalidStateException,
        'CLOSED',
      );
      expect((await lease.release()).kind).to.equal('unconfirmed');
    });

    it('does not see its signal abort if it had already released the lock', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', LONG);
      const { signal } = lease;
      await lease.release();
      await lock.close('123');

      expect(signal.aborted).to.equal(false);
    });

    it('keeps the others out while its callback goes on', async () => {
      const lock = await open();
      const { outcome, end } = await begin(lock);
      await lock.close('123');

      expect(await (await open()).tryAcquireLock('456', 'key', LONG)).to.equal(false);
      end();
      await thrownBy(outcome, InvalidStateException, 'CLOSED');
    });

    it('releases its lock before close returns if its callback stops at the signal', async () => {
      const lock = await open();
      const { lease, outcome, end } = await begin(lock);
      lease.signal.addEventListener('abort', end);
      await Promise.all([lock.close('123'), thrownBy(outcome, InvalidStateException, 'CLOSED')]);

      await until(isFree, 'the key is free');
    });

    it('gets its result from withLock if its callback has never used the signal', async () => {
      const lock = await open();

      expect(await lock.mutex('key').withLock(() => lock.close('123').then(() => 'done'))).to.equal('done');
    });

    it('loses its lock after the TTL, because renewals have stopped', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', 300, { autoRenew: true });
      await lock.close('123');

      await until(() => !lease.isValid(), 'the lease has ended');
      await until(isFree, 'the key has expired');
    });
  });

  describe('with drain', () => {
    /** Starts a close with a drain, and checks that it does not finish at once. */
    const drain = async (lock: RedisLock): Promise<{ closed: Promise<void>; hasClosed: () => boolean }> => {
      let isClosed = false;
      const closed = lock.close('123', { drain: LONG }).then(() => void (isClosed = true));
      await Promise.all(masters.map((master) => master.command('PING')));
      expect(isClosed).to.equal(false);
      return { closed, hasClosed: () => isClosed };
    };

    it('keeps its lock until the callback returns', async () => {
      const lock = await open();
      const { lease, outcome, end } = await begin(lock);
      const { closed } = await drain(lock);

      expect([lease.isValid(), lease.signal.aborted, await existsOnAll(masters, 'key')]).to.eql([true, false, true]);
      await lease.extend(LONG);
      end();
      expect(await outcome).to.eql({ rows: 7 });
      await closed;
      await until(isFree, 'the key is free');
    });

    it('delays the close while it holds a lease or a lock from acquireLock', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'one', LONG);
      await lock.acquireLock('123', 'two', LONG);
      const { closed, hasClosed } = await drain(lock);
      await lease.release();
      expect(hasClosed()).to.equal(false);
      await lock.releaseLock('123', 'two');
      await closed;

      expect(lease.signal.aborted).to.equal(false);
    });

    it('delays a second close too', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', LONG);
      const closes = [await drain(lock), await drain(lock)];
      await lease.release();

      await until(() => closes.every(({ hasClosed }) => hasClosed()), 'both calls have returned');
    });

    it('can call releaseLock if the close started during the acquire', async () => {
      const closing: Promise<void>[] = [];
      const trace = (): void => {
        if (closing.length === 0) closing.push(lock.close('123', { drain: LONG }));
      };
      const logger = { log() {}, fatal() {}, error() {}, warn() {}, info() {}, debug() {}, trace };
      const references = References.fromTuples(new Descriptor('app', 'logger', 'x', 'y', '1.0'), logger);
      const lock: RedisLock = await locks.open({ connections: addressesOf(masters) }, references);
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
      expect(lock.isOpen()).to.equal(false);
      await lock.releaseLock('123', 'key');
      await until(isFree, 'the key is free');
      await Promise.all(closing);
    });

    it('ends the drain by handing over its lock or letting it expire', async () => {
      const [lock, nextHolder] = [await open(), await open()];
      const [lease] = await Promise.all([
        lock.acquireLease('123', 'key', LONG),
        lock.acquireLock('123', 'left to its ttl', 200),
      ]);
      const { closed } = await drain(lock);
      const adopted = await nextHolder.adoptLease('123', lease.handOver());
      await closed;

      expect(adopted.isValid()).to.equal(true);
    });

    it('keeps renewing its lease', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', 1500, { autoRenew: true });
      const closed = lock.close('123', { drain: LONG });
      let minRemainingMs = Infinity;
      const isRenewed = (): boolean => {
        minRemainingMs = Math.min(minRemainingMs, lease.remaining());
        return lease.remaining() > minRemainingMs + 100;
      };
      await until(() => isRenewed() || lease.signal.aborted, 'the lease is renewed or lost');

      expect(abortCode(lease)).to.not.equal('CLOSED');
      await lease.release();
      await closed;
    });

    it('is left alone, while new calls get NOT_OPENED and waiters get CLOSED', async () => {
      const lock = await open();
      const lease = await lock.acquireLease('123', 'key', LONG);
      const waiting = thrownBy(lock.acquireLock('123', 'key', LONG, LONG), InvalidStateException, 'CLOSED');
      const { closed } = await drain(lock);
      await waiting;

      expect(lock.isOpen()).to.equal(false);
      await thrownBy(lock.tryAcquireLock('123', 'other', LONG), InvalidStateException, 'NOT_OPENED');
      await thrownBy(
        lock.withLock('123', 'other', LONG, async () => {}),
        InvalidStateException,
        'NOT_OPENED',
      );
      await lease.release();
      await closed;
    });

    it('sees its signal abort when the drain time is up, and keeps the others out', async () => {
      const lock = await open();
      const { lease, outcome, end } = await begin(lock);
      await lock.close('123', { drain: 50 });

      expect(abortCode(lease)).to.equal('CLOSED');
      expect(await (await open()).tryAcquireLock('456', 'key', LONG)).to.equal(false);
      end();
      await thrownBy(outcome, InvalidStateException, 'CLOSED');
    });

    it('does not delay the close once it has lost its lock', async () => {
      const lock = await open();
      const { lease, outcome, end } = await begin(lock);
      await Promise.all(masters.map((master) => master.command('DEL', 'key')));
      await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');
      await lock.close('123', { drain: LONG });
      end();

      await thrownBy(outcome, ConflictException, 'LOCK_LOST');
    });
  });

  it('is closed even if close rejects its options', async () => {
    const lock = await open();
    const close = lock.close.bind(lock) as (...args: unknown[]) => Promise<unknown>;
    for (const options of [{ timeout: 10 }, 10]) {
      await thrownBy(close('123', options), ConfigException, 'BAD_OPTION');
      expect(lock.isOpen()).to.equal(false);
    }
    await thrownBy(close('123', { drain: -1 }), BadRequestException, 'BAD_TIMEOUT');
    await lock.open();
    await lock.close('123', { drain: null });
    expect(lock.isOpen()).to.equal(false);
  });
});
