import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { Handshake } from '../../../lib/master/connection/Handshake';
import { useServers } from '../../support/admission';
import { addressesOf, LONG, useLocks } from '../../support/locks';
import type { Master } from '../../support/Master';
import { untilReady } from '../../support/readiness';
import { redisCli } from '../../support/redisCli';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';
import { Orphans } from '../../../lib/master/orphans/Orphans';

async function backUp(master: Master): Promise<void> {
  await master.command('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
  const [, folder = ''] = (await master.command('CONFIG', 'GET', 'dir')) as string[];
  await promisify(execFile)(await redisCli(), ['-p', String(master.port), '--rdb', join(folder, 'backup.rdb')]);
}

describe('A master whose connection is replaced between an acquire and its release', () => {
  const locks = useLocks();
  const masters = useServers(3);
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  const firstMaster = (): Master => masters[0] ?? expect.fail('there is no server');

  /** Acquires and releases a lock, and holds the next handshake back until after the release. */
  async function lockAcrossReconnection(
    lock: RedisLock,
    beforeAcquire: () => unknown,
    afterAcquire?: () => void,
  ): Promise<void> {
    await untilReady(lock);
    const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
    const handshake = sandbox.stub(Handshake.prototype, 'run');
    handshake.callsFake(async function (this: Handshake, ...args) {
      await resumed;
      return handshake.wrappedMethod.apply(this, args);
    });
    await beforeAcquire();

    const lease = await lock.acquireLease(null, 'key', LONG);
    afterAcquire?.();
    await until(() => handshake.called, 'the master has a new connection');
    await lease.release();
    resume();
    await untilReady(lock);
  }

  const events: Record<string, (master: Master) => Promise<unknown>> = {
    'a backup': backUp,
    'SCRIPT FLUSH': (master) => master.command('SCRIPT', 'FLUSH'),
  };
  for (const [event, cause] of Object.entries(events)) {
    it(`is not reported as rejecting locks after ${event}`, async () => {
      const counted: string[] = [];
      const counters = { increment: (name: string, by: number) => by > 0 && counted.push(name), last() {}, stats() {} };
      const lock = await locks.open({ connections: addressesOf(masters), options: { counters } });
      await lockAcrossReconnection(lock, () => cause(firstMaster()));

      expect(counted).to.include('redlock.acquired').and.not.include('redlock.master_refusing');
    });
  }

  it('is assumed to have an acquire on its way if no reply arrived', async () => {
    const proxy = await TcpProxy.start(firstMaster().port);
    const addOrphan = sandbox.spy(Orphans.prototype, 'add');
    try {
      const lock = await locks.open({ connections: addressesOf([proxy, ...masters.slice(1)]) });
      await lockAcrossReconnection(
        lock,
        () => proxy.halfOpen(),
        () => proxy.cut(),
      );

      expect(addOrphan.args.map(([, , hasRun]) => hasRun)).to.include(false);
    } finally {
      await proxy.close();
    }
  });
});
