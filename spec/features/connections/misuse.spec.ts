import { createServer, type AddressInfo, type Server } from 'node:net';
import { expect } from 'chai';
import { ConfigException, ConnectionException } from 'pip-services4-commons-node';
import type { References, RedisLock } from '../../../lib';
import { addressesOf, LONG, thrownBy, useLocks, collectWarnings } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { SentinelServer } from '../../support/SentinelServer';
import { until } from '../../support/until';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

describe('A connection to the wrong kind of server', () => {
  const locks = useLocks();
  const servers: RedisServer[] = [];
  const listeners: Server[] = [];
  let warnings: string[] = [];
  afterEach(async () => {
    warnings = [];
    await Promise.all(servers.splice(0).map((server) => server.stop()));
    await Promise.all(listeners.splice(0).map((listener) => new Promise((resolve) => listener.close(resolve))));
  });

  async function start(...args: readonly string[]): Promise<RedisServer> {
    const server = await RedisServer.start({ args });
    servers.push(server);
    return server;
  }

  /** Starts a server that replies to every client with text that is not RESP. */
  async function startTextServer(text: string): Promise<number> {
    const listener = createServer((socket) => {
      socket.on('error', () => {});
      socket.once('data', () => socket.end(text));
    });
    listeners.push(listener);
    await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
    return (listener.address() as AddressInfo).port;
  }

  const references = (): References => collectWarnings(warnings);
  /** The timeout outlasts the test, so a test fails if `open` keeps retrying after a permanent error. */
  const create = (ports: readonly { readonly port: number }[], more: object = {}): RedisLock =>
    locks.create({ connections: addressesOf(ports), options: { connect_timeout: 600_000 }, ...more }, references());

  it('fails at open for a shard of a cluster', async () => {
    const shard = await start('--cluster-enabled', 'yes');
    await shard.command('CLUSTER', 'ADDSLOTSRANGE', 0, 5000);
    const { message } = await thrownBy(create([shard]).open('123'), ConfigException, 'NOT_A_MASTER');

    expectWording(message).to.match(/5001 .*16384 .*cluster: /);
  });

  it('causes a warning for a cluster node that serves all keys', async () => {
    const node = await start('--cluster-enabled', 'yes');
    await node.command('CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
    await until(
      async () => String(await node.command('CLUSTER', 'INFO')).includes('cluster_state:ok'),
      'the cluster is up',
      10_000,
    );
    const lock = create([node]);
    await lock.open('123');

    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(warnings.filter((warning) => warning.includes('Redis Cluster'))).to.have.length(1);
  });

  for (const [what, text] of [
    ['a web server', 'HTTP/1.1 400 Bad Request\r\n\r\n'],
    ['a mail server', '220 mail ESMTP\r\n'],
  ] as const) {
    it(`fails at open for ${what}`, async () => {
      const port = await startTextServer(text);
      const { message } = await thrownBy(create([{ port }]).open('123'), ConfigException, 'NOT_A_MASTER');

      expectWording(message, 'not Redis').to.include(`127.0.0.1:${port}`);
    });
  }

  it('fails at open for a Sentinel', async () => {
    const sentinel = await SentinelServer.start([]);
    try {
      const { message } = await thrownBy(create([sentinel]).open('123'), ConfigException, 'NOT_A_MASTER');
      expectWording(message).to.include('sentinels').and.include('master_name');
    } finally {
      await sentinel.stop();
    }
  });

  it('fails at open if all masters reject the password', async () => {
    const three = await Promise.all([0, 1, 2].map(() => start('--requirepass', 'right')));
    const lock = create(three, { credential: { password: 'wrong' } });
    const error = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

    expect(error.details.getAsString('masters').match(/wrong-password/g)).to.have.length(3);
    expect(error.message).not.to.include("wrong'");
    expect(error).to.have.property('cause').that.is.an('error').with.property('kind', 'wrong-password');
  });

  it('causes one warning for a server without CLIENT, and works', async () => {
    const without = await start('--rename-command', 'CLIENT', '');
    const lock = create([without]);
    await lock.open('123');

    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    await lock.releaseLock('123', 'key');
    expect(warnings.filter((warning) => warning.includes('CLIENT ID'))).to.have.length(1);
  });

  it('shows in the status why a master rejects every write', async () => {
    const server = await start();
    const lock = create([server]);
    await lock.open('123');
    const lastError = (): string | null | undefined => lock.getStatus().masters[0]?.lastError;
    await server.command('CONFIG', 'SET', 'min-replicas-to-write', 1);
    await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
    expect(lastError()).to.match(/^too-few-replicas: NOREPLICAS/);
    // Lowering the setting on a master that has been replaced would give a lock two holders.
    expectWording(lastError())
      .to.match(/failover.*min-replicas-to-write/)
      .and.not.include('lower');

    await server.command('CONFIG', 'SET', 'min-replicas-to-write', 0);
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(lastError()).to.equal(null);
  });
});
