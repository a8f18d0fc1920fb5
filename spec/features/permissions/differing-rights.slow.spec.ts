import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { oncePer, type RedisLock } from '../../../lib';
import { ownersOf, seededBy, useClusters } from '../cluster/setup';
import { serverAt, useServers } from '../../support/admission';
import { ACL_FILE } from '../../support/aclFile';
import { incarnationOf } from '../../support/guardRecords';
import { addressesOf, AS_DROP_IN, collectWarnings, LONG, useLocks } from '../../support/locks';
import { ROOT } from '../../support/pages';
import { isReady, untilReady } from '../../support/readiness';
import { until } from '../../support/until';

type User = 'app' | 'default';

/** The arguments of a server on which the user `app` has all rights but these. */
const appWith = (...rules: readonly string[]): readonly string[] => [
  '--user',
  'app',
  'on',
  '>secret',
  '~*',
  '+@all',
  'allchannels',
  ...rules,
];

const credentialOf = (user: User): object => (user === 'app' ? { username: user, password: 'secret' } : {});

const connectionsAs = (user: User, servers: readonly { readonly port: number }[]): readonly object[] =>
  addressesOf(servers).map((address) => ({ ...address, ...credentialOf(user) }));

/** The commands in the first column of the manual's table, including the range that it takes from the ACL file. */
function optionalCommands(): readonly string[] {
  const page = readFileSync(join(ROOT, 'docs', 'special-cases.md'), 'utf8');
  const section = /^## Optional commands$(.*?)^#/ms.exec(page)?.[1] ?? expect.fail('the section is missing');
  const named = [...section.matchAll(/^\|([^|]*)/gm)].flatMap(
    ([, cell = '']) => cell.match(/(?<=`)[A-Z]+(?=`)/g) ?? [],
  );
  const range = /\+(zadd .*)/.exec(readFileSync(ACL_FILE, 'utf8'))?.[1] ?? expect.fail('the range is missing');
  return [...new Set([...named.map((name) => name.toLowerCase()), ...range.split(' +')])];
}

const ORDERS = [
  ['app', 'default'],
  ['default', 'app'],
] as const;

async function expectExclusion(holder: RedisLock, other: RedisLock): Promise<void> {
  await holder.mutex('turn', { timeout: 5_000 }).withLock(async () => {
    expect(await other.mutex('turn').tryAcquire()).to.equal(null);
  });
}

describe('Two processes, of which one may not run', () => {
  for (const command of optionalCommands()) {
    describe(command.toUpperCase(), () => {
      const locks = useLocks();
      const servers = useServers(3, appWith(`-${command}`));
      const open = async (user: User): Promise<RedisLock> => {
        const options = command === 'info' ? AS_DROP_IN : {};
        const lock = await locks.open({ connections: connectionsAs(user, servers), options }, collectWarnings([]));
        await untilReady(lock);
        return lock;
      };

      for (const [firstUser, secondUser] of ORDERS) {
        it(`share the masters and restore one, if the user ${firstUser} starts first`, async () => {
          const first = await open(firstUser);
          await oncePer(first.mutex('job'), 10 * LONG, () => {});
          const incarnations = await Promise.all(servers.map(incarnationOf));
          const second = await open(secondUser);
          await expectExclusion(first, second);

          const restarted = serverAt(servers, 0);
          await restarted.kill();
          await until(() => !isReady(first) && !isReady(second), 'both have noticed the stop');
          await restarted.restartEmpty();
          await untilReady([first, second]);

          expect(await restarted.command('EXISTS', 'job redlock:once')).to.equal(1);
          expect(await Promise.all(servers.slice(1).map(incarnationOf))).to.eql(incarnations.slice(1));
          await expectExclusion(second, first);
        });
      }
    });
  }

  describe('INFO and SCAN on a cluster', () => {
    const locks = useLocks();
    const startCluster = useClusters();

    it('share the voting slots and restore one', async () => {
      const cluster = await startCluster({ args: appWith('-info', '-scan') });
      const open = async (user: User): Promise<RedisLock> => {
        const connection = { ...seededBy(...cluster.nodes), ...credentialOf(user) };
        const lock = await locks.open({ connection, options: AS_DROP_IN }, collectWarnings([]));
        await untilReady(lock);
        return lock;
      };
      const service = await open('app');
      await oncePer(service.mutex('job'), 10 * LONG, () => {});
      const admin = await open('default');
      await expectExclusion(await open('app'), admin);

      const restarted = (await ownersOf(cluster))[0]?.server ?? expect.fail('the slot has no owner');
      await restarted.kill();
      await until(() => !isReady(service) && !isReady(admin), 'both have noticed the stop');
      await restarted.start();
      await untilReady([service, admin]);

      expect(await restarted.command('KEYS', '*job redlock:once')).to.have.length(1);
      await expectExclusion(admin, service);
    });
  });
});
