import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { ConfigException, ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import { restore, stub, useFakeTimers, type SinonFakeTimers } from 'sinon';
import { bundle } from '../../support/typescript';
import { collectWarnings, LONG, thrownBy, useLocks } from '../../support/locks';

let serverCount = 0;

describe('A lock on memory://', () => {
  const locks = useLocks();
  let uri: string;
  beforeEach(() => {
    uri = `memory://memory.spec-${(serverCount += 1)}`;
  });
  const open = locks.opener(() => ({ connections: [uri] }));

  it('is shared by instances with the same URI, and by no others', async () => {
    const [first, second, stranger] = [await open(), await open(), await locks.open({ connections: [`${uri}-2`] })];
    await first.acquireLock(null, 'key', LONG);

    expect(await second.tryAcquireLock(null, 'key', LONG)).to.equal(false);
    expect(await stranger.tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });

  it('can be locked again by an instance that is reopened', async () => {
    const lock = await open();
    await lock.acquireLock(null, 'key', LONG);
    await lock.releaseLock(null, 'key');
    await lock.close(null);
    await lock.open(null);

    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });

  it('stays held after close, as on a real server', async () => {
    const [first, second] = [await open(), await open()];
    await first.acquireLock(null, 'key', LONG);
    await first.close(null);

    expect(await second.tryAcquireLock(null, 'key', LONG)).to.equal(false);
  });

  it('can be inspected, listed, handed over and released by force', async () => {
    const [first, second] = [await open({ owner: 'web-1', key_prefix: 'a*' }), await open({ key_prefix: 'a*' })];
    for (const key of ['orders/1', 'orders/22', 'orders?']) await first.acquireLease(null, key, LONG);
    const found = async (pattern: string): Promise<readonly string[]> =>
      (await second.list({ pattern })).map(({ key }) => key);

    expect(await found('orders/*')).to.eql(['orders/1', 'orders/22']);
    expect(await found('orders/?')).to.eql(['orders/1']);
    expect(await found('orders/[2-9]*')).to.eql(['orders/22']);
    expect(await found('orders\\?')).to.eql(['orders?']);
    expect((await second.inspect('orders/1')).holders[0]).to.include({ owner: 'web-1' });
    expect(await second.forceRelease('orders/1')).to.have.lengthOf(1);
    const lease = await first.acquireLease(null, 'other', LONG);
    expect((await second.adoptLease(null, lease.handOver())).isValid()).to.equal(true);
    expect(second.getStatus()).to.deep.include({ canLock: true, quorum: 1, held: 1 });
    expect(second.getStatus().masters[0]).to.include({ address: uri, state: 'ready', lastError: null });
  });

  it('lets timers run while callers acquire and release it in a loop', async () => {
    const lock = await open();
    let isOver = false;
    setTimeout(() => (isOver = true), 5);
    while (!isOver) {
      await lock.acquireLock(null, 'key', LONG);
      await lock.releaseLock(null, 'key');
    }
  });

  it('accepts the options for real servers without a warning', async () => {
    const warnings: string[] = [];
    const options = { durable: true, restart_guard: LONG, node_timeout: 10, connect_timeout: 10 };
    const config = { connections: [uri], credential: { username: 'app', password: 'secret' }, options };
    const lock = await locks.open(config, collectWarnings(warnings));

    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    expect(warnings.filter((message) => !message.startsWith(uri))).to.eql([]);
  });

  for (const otherUri of ['redis://127.0.0.1:1', 'memory://other']) {
    it(`must be the only connection, and cannot be combined with ${otherUri}`, async () => {
      const lock = locks.create({ connections: [uri, otherUri] });
      const thrown = await thrownBy(lock.open(null), ConfigException, 'BAD_CONNECTION');
      expect(thrown.message).to.match(/^connections\.0 .*memory:\/\//);
    });
  }

  for (const name of ['', 'a/b', 'user:secret@a']) {
    it(`is rejected with the name ${JSON.stringify(name)}`, () => {
      expect(() => locks.create({ connections: [`memory://${name}`] }))
        .to.throw(ConfigException, 'memory://orders')
        .with.property('message')
        .that.does.not.include('secret');
    });
  }

  describe('in a separate process', () => {
    const run = (env: NodeJS.ProcessEnv): Promise<{ readonly stdout: string; readonly stderr: string }> =>
      promisify(execFile)(process.execPath, [bundle(join(__dirname, 'fixtures/leaveOpen.ts'))], { env });

    it('does not keep the process alive, and warns once', async () => {
      const { stdout, stderr } = await run({ ...process.env, NODE_ENV: 'production' });
      expect(stdout).to.equal('held\n');
      expect(stderr.match(/RedisLockWarning: .*memory:\/\/one/g)).to.have.lengthOf(1);
      expect(stderr).not.to.include('memory://other');
    });

    it('does not warn under a test runner', async () => {
      expect(await run({ ...process.env, NODE_ENV: 'test' })).to.eql({ stdout: 'held\n', stderr: '' });
    });
  });

  describe("with Sinon's fake timers", () => {
    let clock: SinonFakeTimers;
    beforeEach(() => {
      clock = useFakeTimers();
    });
    afterEach(() => restore());

    it('expires after its TTL', async () => {
      const [first, second] = [await open(), await open()];
      const lease = await first.acquireLease(null, 'key', LONG);
      await clock.tickAsync(LONG - 1);
      expect(await second.tryAcquireLock(null, 'key', LONG)).to.equal(false);
      await clock.tickAsync(1);

      expect(lease.signal.reason).to.include({ code: 'LOCK_LOST' });
      expect(await second.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    });

    it('is renewed, and goes to a waiter after its release', async () => {
      const [first, second] = [await open(), await open()];
      const lease = await first.acquireLease(null, 'key', LONG, { autoRenew: true, fencing: true });
      const waiting = second.acquireLease(null, 'key', LONG, { timeout: 20 * LONG, fencing: true });
      await clock.tickAsync(10 * LONG);
      expect(lease.isValid()).to.equal(true);
      await lease.release();

      expect((await waiting).fencingToken).to.be.above(lease.fencingToken);
    });

    it('throws LOCK_TIMEOUT after the timeout', async () => {
      const [first, second] = [await open(), await open()];
      await first.acquireLock(null, 'key', LONG);
      const timedOut = thrownBy(second.acquireLock(null, 'key', LONG, 5000), ConflictException, 'LOCK_TIMEOUT');
      // An expired timeout waits one more tick for pending replies before it gives up.
      await clock.tickAsync(5001);
      await timedOut;
    });

    it('can be closed after the real timers are restored, while a fake timer is still due', async () => {
      // A timer with a random delay could fire at the very end of the wait, and the call would then time out before the close.
      stub(Math, 'random').returns(0.5);
      const [first, second] = [await open(), await open()];
      await first.acquireLock(null, 'key', LONG);
      const closed = thrownBy(second.acquireLock(null, 'key', LONG, 5000), InvalidStateException, 'CLOSED');
      await clock.tickAsync(5000);
      clock.restore();
      await second.close(null);
      await closed;
    });
  });
});
