/**
 * The undocumented members that the library reads from an application's client, in each supported version. `clients.ts`
 * lists them, and `drop-in/client-members.slow.spec.ts` has those that only the drop-in class reads.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { expect } from 'chai';
import { createMultiDbClient } from 'redis6';
import { readClientSettings, trackedDatabase } from '../../../lib/config/settings/clients/clientSettings';
import { loadSentinelOptions } from '../../../lib/config/settings/clients/sentinelClient';
import { RedisServer } from '../../support/RedisServer';
import type { Client, Package } from '../clients/ways';
import { classesOf, QUEUEING_PACKAGES } from '../drop-in/queueingClients';

const host = '127.0.0.1';
const load = (name: string): Package => createRequire(__filename)(name) as Package;
const settingsOf = (client: object) => readClientSettings(client, 'connection');

describe("An application's client", () => {
  let server: RedisServer;
  let port = 0;
  const cleanups: (() => unknown)[] = [];

  before(async () => {
    server = await RedisServer.start();
    ({ port } = server);
    await server.command('ACL', 'SETUSER', 'second', 'on', '>secret', '+@all');
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
  });
  after(() => server.stop());

  for (const name of QUEUEING_PACKAGES) {
    describe(`of ${name}`, () => {
      const { Redis, Cluster } = classesOf(name);

      async function connectAndSelect(db: number) {
        const client = new Redis({ host, port, disconnectTimeout: 0, retryStrategy: () => 1 });
        cleanups.push(() => client.disconnect());
        await client.select(db);
        return client;
      }

      it('has the database of a select() in condition.select', async () => {
        const client = await connectAndSelect(2);

        expect([client.condition?.select, trackedDatabase(client)]).to.eql([2, 2]);
      });

      it('has that database in prevCondition.select while it reconnects, and only then', async () => {
        const client = await connectAndSelect(2);
        const previous = () => Reflect.get(client, 'prevCondition') as typeof client.condition;
        const seen: unknown[] = [];
        client.once('connecting', () => seen.push(previous()?.select, trackedDatabase(client)));
        client.stream.destroy();
        await once(client, 'ready');
        await client.select(3);

        expect([...seen, trackedDatabase(client)]).to.eql([2, 2, 3]);
      });

      it('has the seed nodes of a cluster in startupNodes', () => {
        const client = new Cluster([{ host, port }], { lazyConnect: true });

        expect(settingsOf(client).nodes).to.eql([{ host, port }]);
      });
    });
  }

  for (const name of ['redis', 'redis6']) {
    describe(`of ${name}`, () => {
      it('has its address and database in _clientId', () => {
        const client = load(name).createClient({ url: `redis://${host}:${port}/2` });

        expect(Reflect.get(client, '_clientId')).to.match(new RegExp(`^${host}:${port}/2-\\w+$`));
      });

      it('has the seed nodes and defaults of a cluster in _options', () => {
        const rootNodes = [{ socket: { host, port } }];
        const settings = settingsOf(load(name).createCluster({ rootNodes, defaults: { password: 'secret' } }));

        expect(settings.password).to.equal('secret');
        expect(settings.nodes?.[0]).to.include({ host, port });
      });

      const way = name === 'redis' ? 'the create of its leases' : 'the constructor in duplicate';
      it(`has a _self if it uses Sentinels, and passes its options to ${way}`, async () => {
        const sentinelRootNodes = [{ host, port }];
        const client = load(name).createSentinel({ name: 'locks', sentinelRootNodes });
        await loadSentinelOptions(client);

        for (const each of [client, client.withCommandOptions({})])
          expect(settingsOf(each)).to.deep.include({ name: 'locks', sentinels: sentinelRootNodes });
      });
    });
  }

  it('of redis6 has a _mgr only if it switches between several databases', () => {
    const options = { url: server.uri };
    const { client } = createMultiDbClient({ databases: [{ options }] });

    expect(['_mgr' in client, '_mgr' in load('redis6').createClient(options)]).to.eql([true, false]);
  });

  describe('of redis3', () => {
    function create(options: object = {}): Client {
      const client = load('redis3').createClient({ host, port, ...options });
      cleanups.push(() => client.end(false));
      return client;
    }

    it('has its address in connection_options', async () => {
      const client = create();
      await once(client, 'ready');

      expect(Reflect.get(client, 'connection_options')).to.include({ host, port });
    });

    it('has the credentials of a later auth() in auth_user and auth_pass', async () => {
      const client = create() as Client & { auth(password: string, user: string, callback: () => void): void };
      await once(client, 'ready');
      await new Promise<void>((resolve) => client.auth('secret', 'second', resolve));

      expect(settingsOf(client)).to.include({ username: 'second', password: 'secret' });
    });

    it('has a select() in offline_queue, then in command_queue, and its database finally in selected_db', async () => {
      const client = create();
      const select = (db: number) => new Promise<void>((resolve) => void client.select(db, resolve));
      const queued = select(1);
      const seen = [trackedDatabase(client)];
      await queued;
      const sent = select(2);
      seen.push(trackedDatabase(client));
      await sent;

      expect([...seen, trackedDatabase(client)]).to.eql([1, 2, 2]);
    });
  });
});
