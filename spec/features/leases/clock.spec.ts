import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { until } from '../../support/until';
import { addressesOf, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { ConfigException, BadRequestException } from 'pip-services4-commons-node';
import { Descriptor, References, type AdoptOptions, type LeaseHandover } from '../../../lib';
import { inBackground, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';
import { endMs, lastEndMs } from './endMs';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const ignore = (): void => {};

describe('A lease, when the wall clock jumps forward past its TTL', () => {
  const sandbox = createSandbox();
  const locks = useLocks();
  const masters = useMasters(1);
  afterEach(() => sandbox.restore());

  const open = (warnings: string[] = [], options: object = { retry_timeout: 10 }) => {
    const logger = { info: ignore, trace: ignore, warn: (_: unknown, message: string) => void warnings.push(message) };
    const references = new References();
    references.put(new Descriptor('app', 'logger', 'x', 'y', '1.0'), logger);
    return locks.open({ connections: addressesOf(masters), options }, references);
  };
  /** Simulates a resume from suspension: the wall clock has advanced, but the monotonic clock has not. */
  const setForward = (): void => {
    const { now } = Date;
    sandbox.stub(Date, 'now').callsFake(() => now() + 2 * LONG);
  };

  it('aborts its signal', async () => {
    const lease = await (await open()).acquireLease('123', 'key', LONG);
    const { signal } = lease;
    setForward();
    expect(lease.isValid()).to.equal(false);
    await until(() => signal.aborted, 'the signal is aborted');
    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });

  it('is released if it is auto-renewed, even though nobody has read its signal', async () => {
    const lock = await open();
    await lock.acquireLease('123', 'key', LONG, { autoRenew: true });
    setForward();
    await until(async () => (await masters[0]?.command('EXISTS', 'key')) === 0, 'the lock is released');
  });

  it('lets the next waiter of this process acquire the lock', async () => {
    const lock = await open();
    await lock.acquireLease('123', 'key', LONG);
    const next = lock.acquireLease('123', 'key', LONG, { timeout: LONG });
    await until(() => lock.getStatus().waiters === 1, 'a caller waits');
    await masters[0]?.command('DEL', 'key');
    setForward();
    expect((await next).isValid()).to.equal(true);
  });

  it('is reported as lost when the next waiter acquires the lock', async () => {
    const lost: string[] = [];
    const lock = await open(lost);
    const lease = await lock.acquireLease('123', 'key', LONG);
    const next = lock.acquireLease('123', 'key', LONG, { timeout: LONG });
    await until(() => lock.getStatus().waiters === 1, 'a caller waits');
    setForward();
    // The lost lease's key has been deleted. Otherwise it would block the next acquire for a whole TTL.
    expect((await next).isValid()).to.equal(true);
    expect(lost.join()).to.match(/\bkey\b.* TTL \D*\d+ ms/);

    // Setting the clock back must not make the previous lease valid again.
    sandbox.restore();
    expect(lease.isValid()).to.equal(false);
    expect(lease.signal.reason).to.include({ code: 'LOCK_LOST' });
    await (await next).release();
  });

  it('goes to a waiter in another instance once its key has really expired', async () => {
    // The TTL leaves time to see the waiter in the queue.
    const ttl = 3000;
    const [holder, waiter] = [await open(), await open([], NO_POLLING)];
    const startedMs = performance.now();
    // Nobody adopts this lease, so the key simply expires, and no release notifies the waiter.
    (await holder.acquireLease('123', 'key', ttl)).handOver();
    const next = inBackground(waiter.acquireLease('123', 'key', LONG, { timeout: LONG }));
    await untilWaiting(masters, 'key');
    // The jump passes the waiter's timeout and the retry that it scheduled for the expiry. Neither may be affected.
    setForward();

    expect((await promptly(next, 'the waiter has retried at the expiry')).isValid()).to.equal(true);
    // The server reports the remaining TTL in whole milliseconds.
    expect(performance.now() - startedMs).to.be.at.least(ttl - 2);
  });
});

describe('An adopted lease', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);

  it('is renewed up to its maxHold with autoRenew', async () => {
    const [first, second] = [await open(), await open()];
    const [ttl, maxHold] = [3000, 3500];
    const handedOver = (await first.acquireLease('123', 'key', ttl)).handOver();
    const lease = await second.adoptLease('123', handedOver, { autoRenew: true, maxHold });
    const adoptedMs = performance.now();
    const firstEndMs = endMs(lease);
    expect(await lastEndMs(lease))
      .to.be.above(firstEndMs + 100)
      .and.at.most(adoptedMs + maxHold);
  });

  it('is limited to its maxHold', async () => {
    const [first, second] = [await open(), await open()];
    const handedOver = (await first.acquireLease('123', 'key', LONG)).handOver();
    const lease = await second.adoptLease('123', handedOver, { maxHold: 10_000 });
    expect(lease.remaining()).to.be.at.most(10_000);
    expect(await masters[0]?.command('PTTL', 'key')).to.be.at.most(10_000);
    await lease.release();
  });

  it('rejects unknown options and a value that handOver did not return', async () => {
    const lock = await open();
    const handedOver = {
      keys: ['key'],
      token: 'token',
      formerTokens: [],
      ttl: LONG,
      longestTtl: LONG,
      fencingToken: null,
    };
    for (const [options, messagePart] of [
      [{ fencing: true }, 'fencing'],
      [{ timeout: 10 }, 'adoptLease(context, handedOver'],
      [{ autorenew: true }, 'autoRenew, maxHold'],
    ] as const) {
      const call = lock.adoptLease('123', handedOver, options as unknown as AdoptOptions);
      const { message } = await thrownBy(call, ConfigException, 'BAD_OPTION');
      expectWording(message, JSON.stringify(options)).to.include(messagePart);
    }
    for (const wrong of [null, undefined, {}, 'token', { keys: ['key'], ttl: LONG }]) {
      await thrownBy(lock.adoptLease('123', wrong as unknown as LeaseHandover), BadRequestException, 'BAD_KEY');
    }
  });
});
