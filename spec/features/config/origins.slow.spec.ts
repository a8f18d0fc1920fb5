/** Gives a master the same settings through the configuration, through discovery, and through a later discovery. */
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { ConfigParams, Descriptor, type RedisLock } from '../../../lib';
import { collectWarnings, thrownBy, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { until } from '../../support/until';

interface Row {
  readonly title: string;
  /** Added to the host and the port, which are also passed as a URI. */
  readonly settings: (uri: string) => object;
  /** What each warning names. If the configuration is rejected, its error names the first. */
  readonly names: readonly string[];
  /** The code with which the settings are rejected. */
  readonly code?: string;
  /** The warnings about a configuration, if they differ. */
  readonly configuredNames?: readonly string[];
  readonly db?: number;
  /** The database of a configuration that is accepted, although such a result of discovery is not. */
  readonly configuredDb?: number;
}

const noHost = { host: '', port: '' };
const ROWS: readonly Row[] = [
  { title: 'only an address', settings: () => ({ protocol: 'redis' }), names: [] },
  { title: 'a db', settings: () => ({ db: 2 }), names: [], db: 2 },
  {
    title: 'a database',
    settings: () => ({ database: 2 }),
    names: ['database'],
    code: 'BAD_CONNECTION',
    configuredNames: [],
    configuredDb: 2,
  },
  { title: 'a database that repeats its db', settings: () => ({ db: 2, database: 2 }), names: [], db: 2 },
  { title: 'a key_prefix', settings: () => ({ key_prefix: 'a:' }), names: ['key_prefix'], code: 'BAD_OPTION' },
  { title: 'a capitalized db', settings: () => ({ DB: 2 }), names: ['DB'], code: 'BAD_CONNECTION' },
  { title: 'another name for db', settings: () => ({ db_index: 2 }), names: ['db_index'], code: 'BAD_CONNECTION' },
  { title: 'a misspelt password', settings: () => ({ pasword: 'hunter2' }), names: ['pasword'] },
  { title: 'a store_key', settings: () => ({ store_key: 'a' }), names: ['store_key'] },
  { title: 'an option of a client', settings: () => ({ natMap: { a: 'b' } }), names: ['natMap'] },
  { title: 'an empty db', settings: () => ({ db: {} }), names: [] },
  { title: 'a db beside a URI', settings: (uri) => ({ ...noHost, uri: `${uri}/1`, db: 2 }), names: ['db'], db: 1 },
  { title: 'a password in quotes', settings: () => ({ username: 'app', password: '"hunter2"' }), names: ['password'] },
  { title: 'metadata', settings: () => ({ zone: 'a', ttl: 30 }), names: [], configuredNames: ['zone', 'ttl'] },
  {
    title: 'metadata that resembles an address',
    settings: () => ({ metrics_port: 9121 }),
    names: [],
    configuredNames: ['metrics_port'],
  },
  { title: 'a URI that repeats its host and port', settings: (uri) => ({ uri }), names: [] },
  { title: 'an invalid db', settings: () => ({ db: 'x' }), names: ['db'], code: 'BAD_CONNECTION' },
];

describe('A master', () => {
  const locks = useLocks();
  const masters = useMasters(2);
  let [former, master] = masters as [Master, Master];
  let warnings: string[] = [];
  let listed: object = {};
  let lookups = 0;

  beforeEach(async () => {
    [former, master] = masters as [Master, Master];
    await master.command('ACL', 'SETUSER', 'app', 'on', '>"hunter2"', '~*', '&*', '+@all');
    [warnings, lookups] = [[], 0];
  });

  const addressOf = ({ host, port }: Master): object => ({ host, port });

  function create(config: object): RedisLock {
    const references = collectWarnings(warnings);
    const resolveAll = async (): Promise<readonly ConfigParams[]> => {
      lookups += 1;
      return [ConfigParams.fromValue(listed)];
    };
    const lookup = async (_: unknown, key: string): Promise<ConfigParams> =>
      ConfigParams.fromValue({ username: 'stored', password: key });
    references.put(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll });
    references.put(Descriptor.fromString('app:credential-store:x:y:1.0'), { lookup });
    return locks.create({ ...config, options: { restart_guard: 0 } }, references);
  }

  /** Opens a lock on another server, which then dies and is replaced in discovery. */
  async function openAndMove(settings: object, config: object = {}): Promise<RedisLock> {
    listed = addressOf(former);
    const lock = create({ connection: { discovery_key: 'k' }, ...config });
    await lock.open(null);
    listed = settings;
    await former.kill();
    await until(() => lookups > 1, 'discovery is asked again');
    return lock;
  }

  /** Leaves out the warnings about the server's own settings and about the outage. */
  function expectWarnings(names: readonly string[]): void {
    const aboutSettings = warnings.filter((warning) => /\bconnection\.|^The password/.test(warning));
    expect(aboutSettings).to.have.length(names.length);
    for (const [index, name] of names.entries()) expect(aboutSettings[index]).to.include(name);
    expect(warnings.join()).not.to.include('hunter2');
  }

  async function expectToLock(lock: RedisLock, db: number): Promise<void> {
    await until(() => lock.isReady(), 'the lock is ready');
    await lock.acquireLock(null, 'key', 60_000);
    expect(String(await master.command('INFO', 'keyspace')).match(/^db\d+/gm)).to.eql([`db${db}`]);
  }

  async function expectRejection(lock: () => RedisLock, { code = '', names }: Row): Promise<void> {
    const opening = Promise.resolve().then(() => lock().open(null));
    expect((await thrownBy(opening, ConfigException, code)).message).to.include(`connection.${names[0]}`);
  }

  for (const row of ROWS) {
    describe(`with ${row.title}`, () => {
      const { names, db = 0 } = row;
      const settings = (): object => ({ ...addressOf(master), ...row.settings(`redis://127.0.0.1:${master.port}`) });

      it('is checked in the configuration', async () => {
        if (row.code !== undefined && row.configuredDb === undefined)
          return expectRejection(() => create({ connection: settings() }), row);
        const lock = create({ connection: settings() });
        await lock.open(null);
        await expectToLock(lock, row.configuredDb ?? db);
        expectWarnings(row.configuredNames ?? names);
      });

      it('is checked when it is discovered', async () => {
        listed = settings();
        const lock = create({ connection: { discovery_key: 'k' } });
        if (row.code !== undefined) return expectRejection(() => lock, row);
        await lock.open(null);
        await expectToLock(lock, db);
        expectWarnings(names);
      });

      it('is checked when it is rediscovered', async () => {
        const lock = await openAndMove(settings());
        if (row.code !== undefined) await until(() => lookups > 2, 'discovery is asked a third time');
        else await expectToLock(lock, db);
        expectWarnings(names);
      });
    });
  }

  it('causes its warning only once, however often it is discovered', async () => {
    listed = { ...addressOf(master), pasword: 'hunter2' };
    await create({ connection: { discovery_key: 'k' } }).open(null);
    await master.kill();
    await until(() => lookups > 2, 'discovery is asked twice more');

    expectWarnings(['pasword']);
  });

  it('keeps the password that discovery has moved it with, although it had a store_key before', async () => {
    await former.command('ACL', 'SETUSER', 'stored', 'on', '>one', '~*', '&*', '+@all');
    const settings = { ...addressOf(master), username: 'app', password: '"hunter2"' };
    const lock = await openAndMove(settings, { credential: { store_key: 'one' } });
    await until(() => lock.isReady(), 'the lock is ready');

    // Credentials are reloaded only after a server has seen them.
    await master.command('CLIENT', 'KILL', 'USER', 'app');
    await until(async () => String(await master.command('CLIENT', 'LIST')).includes('user=app'), 'the lock is back');
    await expectToLock(lock, 0);
  });
});
