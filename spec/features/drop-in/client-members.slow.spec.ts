/** The wait for an outage reads two undocumented members of the application's clients, which any release could rename. */
import { expect } from 'chai';
import type { Cluster as ClusterClient } from 'ioredis';
import { watchClients } from '../../../lib/compat/clientStates';
import { Redlock } from '../../../lib/redlock';
import { disconnectCluster } from '../../support/cluster/disconnectCluster';
import { freePort } from '../../support/freePort';
import { RedisServer } from '../../support/RedisServer';
import { LONG, PATIENT_MS, until } from '../../support/until';
import { classesOf, QUEUEING_PACKAGES } from './queueingClients';

for (const name of QUEUEING_PACKAGES) {
  describe(`A client of ${name} whose server is down`, () => {
    const { Redis, Cluster } = classesOf(name);
    const options = { host: '127.0.0.1', disconnectTimeout: 0, retryStrategy: () => 5 };

    it('counts its attempts in retryAttempts, and rejects a command just when the wait for it ends', async () => {
      const client = new Redis({ ...options, port: await freePort(), maxRetriesPerRequest: 3 }).on('error', () => {});
      const wouldWait = watchClients(new Set([client]), 2);
      const seen: unknown[] = [];
      for (let attempt = 0; attempt < 2; attempt += 1) {
        await client.ping().catch(() => seen.push([Reflect.get(client, 'retryAttempts'), wouldWait(false)]));
      }
      client.disconnect();

      expect(seen).to.eql([
        [4, true],
        [8, false],
      ]);
    });

    it('serves a Redlock again if the program connects it after quit, although manuallyClosing may stay set', async () => {
      const server = await RedisServer.start();
      await server.kill();
      const client = new Redis({ ...options, port: server.port }).on('error', () => {});
      const redlock = new Redlock([client], { retryCount: -1 });
      try {
        await until(() => client.status === 'reconnecting', 'the client is reconnecting');
        await redlock.quit();
        await server.start();
        await client.connect();

        expect((await redlock.acquire(['a'], LONG)).value).to.equal(await server.command('GET', 'a'));
      } finally {
        await redlock.quit().finally(() => server.stop());
      }
    });

    const KINDS = {
      standalone: (port: number) => new Redis({ ...options, port }),
      Cluster: (port: number) => new Cluster([{ host: '127.0.0.1', port }], { redisOptions: { disconnectTimeout: 0 } }),
    };
    for (const [kind, create] of Object.entries(KINDS)) {
      it(`shows in manuallyClosing or its status that it was closed while reconnecting, as a ${kind} client`, async () => {
        const client = create(await freePort());
        client.on('error', () => {});
        const isClosed = (): boolean => Reflect.get(client, 'manuallyClosing') === true || client.status === 'end';
        await until(() => client.status === 'reconnecting', 'the client is reconnecting');
        const wasClosed = isClosed();
        client.disconnect();

        expect([wasClosed, isClosed()]).to.eql([false, true]);
      });

      it(`makes a call after quit fail without connecting again, as a ${kind} client`, async () => {
        const client = create(await freePort());
        client.on('error', () => {});
        const messages: string[] = [];
        const redlock = new Redlock([client], { retryCount: 0, options: { connect_timeout: 100 } });
        redlock.on('error', ({ message }: Error) => messages.push(message));
        await until(() => client.status === 'reconnecting', 'the client is reconnecting');
        await redlock.quit();
        await redlock.acquire(['a'], LONG).catch(() => {});

        expect(messages).to.eql(['Connection is closed.']);
      });
    }
  });
}

describe('A Cluster client of ioredis with commandTimeoutIncludesOfflineQueue', () => {
  let server: RedisServer;
  const clients: ClusterClient[] = [];

  before(async () => {
    const addresses = ['--cluster-port', String(await freePort()), '--cluster-announce-ip', '127.0.0.1'];
    server = await RedisServer.start({ args: ['--cluster-enabled', 'yes', ...addresses] });
    await server.command('CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
  });
  after(async () => {
    await Promise.all(clients.map(disconnectCluster));
    await server.stop();
  });

  it('ends the wait when it rejects a queued command, which it does not do with pipelining or a string', async () => {
    // The timeout that applies is the longest, so the others would have expired before it.
    for (const [timeout, enableAutoPipelining] of [
      [1_500, false],
      ['1000', false],
      [1_000, true],
    ] as const) {
      const redisOptions = { disconnectTimeout: 0, commandTimeout: timeout as number };
      const options = { commandTimeoutIncludesOfflineQueue: true, enableAutoPipelining, redisOptions };
      clients.push(
        new (classesOf('ioredis').Cluster)([{ host: '127.0.0.1', port: server.port }], options).on('error', () => {}),
      );
    }
    await until(() => clients.every(({ status }) => status === 'ready'), 'the clients are ready', PATIENT_MS);
    await server.kill();
    // An idle Cluster client would not notice the outage.
    for (const client of clients) client.get('a').catch(() => {});
    await until(() => clients.every(({ status }) => status !== 'ready'), 'the clients notice the outage');

    const calls = clients.map((client) => {
      const call = { wouldWait: watchClients(new Set([client]), 1), isQueued: true };
      client.eval('return 1', 1, 'a').catch(() => (call.isQueued = false));
      return call;
    });
    await until(() => calls.some(({ isQueued, wouldWait }) => !isQueued && !wouldWait(false)), 'one wait has ended');

    expect(calls.map(({ isQueued, wouldWait }) => isQueued && wouldWait(false))).to.eql([false, true, true]);
  });
});
