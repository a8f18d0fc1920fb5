import { AsyncLocalStorage } from 'node:async_hooks';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { Connection } from '../../../lib/master/connection/Connection';
import { serverAt, useServers } from '../../support/admission';
import { freePort } from '../../support/freePort';
import { addressesOf, useLocks } from '../../support/locks';
import type { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';

const CHECK_INTERVAL_MS = 15_000;

describe('isReady() in an idle process with a single master', () => {
  const locks = useLocks(Infinity);
  const servers = useServers(1);
  const sandbox = createSandbox();
  let server: RedisServer;
  let skippedMs: number;
  beforeEach(() => {
    server = serverAt(servers, 0);
    skippedMs = 0;
    const now = performance.now.bind(performance);
    sandbox.define(performance, 'now', () => now() + skippedMs);
  });
  afterEach(() => sandbox.restore());

  const open = locks.opener(servers);

  /** Asks when the next check is due. The answer is still that of the previous check. */
  function askLater(lock: RedisLock): boolean {
    skippedMs += CHECK_INTERVAL_MS;
    return lock.isReady();
  }

  async function expectOutage(lock: RedisLock, repair: () => Promise<unknown>): Promise<void> {
    expect(askLater(lock)).to.equal(true);
    await until(() => !lock.isReady(), 'the lock is not ready');
    await repair();
    await until(() => lock.isReady(), 'the lock is ready again');
  }

  it('is false while the server hangs', async () => {
    const lock = await open({ node_timeout: 500 });
    await server.pause();
    await expectOutage(lock, () => server.resume());
  });

  it('is false while the server is full', async () => {
    const lock = await open();
    await server.command('CONFIG', 'SET', 'maxmemory', 1);
    await expectOutage(lock, () => server.command('CONFIG', 'SET', 'maxmemory', 0));
  });

  it('is false while the server is a replica', async () => {
    const lock = await open();
    await server.command('REPLICAOF', '127.0.0.1', await freePort());
    await expectOutage(lock, () => server.command('REPLICAOF', 'NO', 'ONE'));
  });

  it('sends its command outside the async context of the request that asks', async () => {
    const lock = await open();
    const request = new AsyncLocalStorage<string>();
    const senders: unknown[] = [];
    sandbox.stub(Connection.prototype, 'call').callsFake(async () => senders.push(request.getStore()));
    request.run('health check', () => askLater(lock));
    request.disable();

    expect(senders).to.eql([undefined]);
  });

  describe('for a restricted ACL user', () => {
    async function openWith(patterns: readonly string[], options: object = {}): Promise<RedisLock> {
      const rules = ['on', '>secret', '~app:*', '~redlock:guard', ...patterns, '&*', '+@all', '-ping'];
      await server.command('ACL', 'SETUSER', 'app', ...rules);
      const credential = { username: 'app', password: 'secret' };
      const lock = await locks.open({ connections: addressesOf(servers), credential, options });
      await server.command('ACL', 'LOG', 'RESET');
      return lock;
    }

    async function countDenialsOfChecks(lock: RedisLock): Promise<number> {
      const call = sandbox.spy(Connection.prototype, 'call');
      for (let check = 0; check < 4; check += 1) {
        expect(askLater(lock)).to.equal(true);
        await Promise.allSettled(call.returnValues);
      }
      call.restore();
      expect(call.callCount).to.equal(4);
      const entries = (await server.command('ACL', 'LOG')) as readonly (readonly [string, number])[];
      return entries.reduce((sum, [, count]) => sum + count, 0);
    }

    it('is never denied with a key prefix, or with the wait queues', async () => {
      expect(await countDenialsOfChecks(await openWith([], { key_prefix: 'app:', notify: false }))).to.equal(0);
      expect(await countDenialsOfChecks(await openWith(['~redlock:waiting:*']))).to.equal(0);
    });

    it('is denied only once without them, and still notices a hang', async () => {
      const lock = await openWith([], { notify: false, node_timeout: 2_000 });
      expect(await countDenialsOfChecks(lock)).to.equal(1);

      await server.pause();
      await expectOutage(lock, () => server.resume());
    });
  });
});
