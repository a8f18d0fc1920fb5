import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { openSettled, serverAt, useServers } from '../../support/admission';
import { existsOnAll, LONG, useLocks } from '../../support/locks';
import { until } from '../../support/until';
import { countHolders, KEY } from './countHolders';

describe('If one of three masters runs out of memory, a lock that only two of them have', () => {
  const locks = useLocks();
  const servers = useServers(3);

  for (const [policy, holders] of [
    ['volatile-lru', 2],
    ['noeviction', 1],
  ] as const) {
    it(`has ${holders === 1 ? 'one holder' : 'two holders'} with the policy ${policy}`, async () => {
      const [full, absent] = [serverAt(servers, 0), serverAt(servers, 2)];
      await full.command('CONFIG', 'SET', 'maxmemory-policy', policy);
      const holder = await openSettled(locks, servers);
      await absent.command('SET', KEY, 'of an earlier holder');
      const lease = await holder.acquireLease(null, KEY, LONG);
      // A master handles the requests of a connection in order, so once it has this key, it has refused the first.
      await holder.acquireLease(null, 'later', LONG);
      await until(() => existsOnAll(servers, 'later'), 'all masters have replied');
      await absent.command('DEL', KEY);

      // Redis rejects a write only after it has evicted all that its policy allows.
      await full.command('CONFIG', 'SET', 'maxmemory', 1);
      const write = (): Promise<string> => full.command('SET', 'cached', 'page').then(String, String);
      await until(async () => (await write()).includes('OOM'), 'the master is full');
      await full.command('CONFIG', 'SET', 'maxmemory', 0);

      expect(await countHolders(lease, await openSettled(locks, servers))).to.equal(holders);
    });
  }
});

describe('After SWAPDB 0 1, a lock', () => {
  const locks = useLocks();
  const servers = useServers(1);

  for (const [title, db, options, holders] of [
    ['has two holders in database 0', 0, {}, 2],
    ['has two holders in spite of a key_prefix', 0, { key_prefix: 'locks:' }, 2],
    ['has one holder in database 2', 2, {}, 1],
  ] as const) {
    it(title, async () => {
      const server = serverAt(servers, 0);
      const open = (): Promise<RedisLock> => locks.open({ connection: { uri: `${server.uri}/${db}` }, options });
      const [holder, rival] = [await open(), await open()];
      const lease = await holder.acquireLease(null, KEY, LONG);
      await server.command('SWAPDB', 0, 1);

      expect(await countHolders(lease, rival)).to.equal(holders);
    });
  }
});
