import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { admissionOf } from '../../support/guardRecords';
import { addressesOf, collectWarnings, existsOnAll, LONG, useLocks } from '../../support/locks';
import { isReady, untilReady } from '../../support/readiness';
import { until } from '../../support/until';
import { serverAt, statesOf, useServers } from '../../support/admission';

const APP_USER = ['--user', 'app', 'on', '>secret', '~app:*', '~redlock:guard', '~redlock:waiting:*', '&*', '+@all'];

describe('Masters that hold a key which the ACL user of a service may not read', () => {
  const locks = useLocks();
  const servers = useServers(3, [...APP_USER, '--enable-debug-command', 'yes']);
  const AS_APP = { credential: { username: 'app', password: 'secret' } };
  let warnings: string[];

  async function start(options: object, login: object = AS_APP): Promise<RedisLock> {
    const lock = await locks.open({ connections: addressesOf(servers), ...login, options }, collectWarnings(warnings));
    await untilReady(lock);
    return lock;
  }

  async function restartEmpty(index: number, lock: RedisLock): Promise<void> {
    await serverAt(servers, index).kill();
    await until(() => statesOf(lock)[index] !== 'ready', 'the process has noticed');
    await serverAt(servers, index).restartEmpty();
  }

  beforeEach(async () => {
    warnings = [];
    const billing = await start({ key_prefix: 'billing:' }, {});
    const lease = await billing.acquireLease(null, 'invoices', LONG);
    await until(() => existsOnAll(servers, 'billing:invoices'), 'all masters have the lock');
    await lease.release({ keepFor: 2 * LONG });
    await billing.close(null);
  });

  describe('and of which one has been restored only for its key prefix', () => {
    beforeEach(async () => {
      const earlier = await start({ key_prefix: 'app:' });
      await restartEmpty(0, earlier);
      await until(() => isReady(earlier), 'the master has been restored');
      await earlier.close(null);
    });

    it('restore the next one at once after a deployment, however many keys the user may read', async () => {
      await serverAt(servers, 2).command('DEBUG', 'POPULATE', 100_000, 'app:cache');
      const lock = await start({ key_prefix: 'app:', quorum: 3 });
      await lock.acquireLease(null, 'order', LONG, { autoRenew: false });
      await restartEmpty(1, lock);
      await until(() => isReady(lock), 'the master has been restored');

      expect(await serverAt(servers, 1).command('EXISTS', 'app:order')).to.equal(1);
      expect(warnings.join('\n')).to.not.include('too few masters are ready');
    });

    // A copy that scanned only strings would meet no denial here, so the process would not learn that it is restricted.
    it('restore the next one at once if only a hash is left that the user may not read', async () => {
      for (const server of servers) {
        await server.command('DEL', 'billing:invoices');
        await server.command('HSET', 'billing:settings', 'currency', 'EUR');
      }
      const lock = await start({ key_prefix: 'app:', quorum: 3 });
      await restartEmpty(1, lock);
      await until(() => isReady(lock), 'the master has been restored');

      expect(warnings.join('\n')).to.not.include('too few masters are ready');
    });

    it('do not limit a user that may read all keys to that prefix', async () => {
      const lock = await start({ key_prefix: 'app:' }, {});
      await restartEmpty(1, lock);
      await until(() => statesOf(lock)[1] === 'quarantined', 'the master is quarantined');

      expect(await admissionOf(serverAt(servers, 1))).to.equal('recovering');
    });
  });

  it('name the remedy if the service has no key_prefix, and so cannot finish a copy', async () => {
    const lock = await start({});
    await restartEmpty(0, lock);

    const namesRemedy = (): boolean => /options\.key_prefix/.test(lock.getStatus().masters[0]?.lastError ?? '');
    await until(namesRemedy, 'the status names the remedy');
  });
});
