/** The limits of the wait for the application's clients. `spec/features/upstream/clients.slow.spec.ts` compares the wait itself with `redlock`. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { createClient } from 'redis';
import { restore, spy, stub } from 'sinon';
import { OutageWait } from '../../../lib/compat/OutageWait';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import { ExecutionError, Redlock } from '../../../lib/redlock';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { TcpProxy } from '../../support/TcpProxy';
import { LONG, until } from '../../support/until';

const ONCE = { retryCount: 0 };
const FOREVER = { retryCount: -1 };

/** A call that takes the clients for connected gives up well before this time. */
const BEYOND_CATCH_UP_MS = 6_000;

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

describe('A Redlock whose server is away', () => {
  let server: RedisServer;
  let proxy: TcpProxy;
  let clients: Redis[] = [];

  /** How often a call has begun to wait for the clients. */
  let waitCount = 0;

  /** Counts the calls of `outlasts` that do not return at once. A wait shows in nothing else but the time that a call takes. */
  function countWaits(): void {
    waitCount = 0;
    const outlasts = stub(OutageWait.prototype, 'outlasts').callsFake(async function (this: OutageWait, ...args) {
      const result = outlasts.wrappedMethod.apply(this, args);
      if ((await Promise.race([result, nextTurn('waits')])) === 'waits') waitCount += 1;
      return result;
    });
  }
  const untilWaits = (count: number): Promise<void> =>
    until(() => waitCount >= count, 'the calls wait for the clients');

  /** Returns a `Redlock` without retries that has connected, and its client. */
  async function connect(clientOptions: Omit<RedisOptions, 'replyMapping'> = {}, options: object = {}) {
    const address = { host: '127.0.0.1', port: proxy.port, disconnectTimeout: 0 };
    const client = new Redis({ ...address, maxRetriesPerRequest: null, retryStrategy: () => 20, ...clientOptions });
    clients.push(client.on('error', () => {}));
    const redlock = new Redlock([client], { ...ONCE, options });
    await (await redlock.acquire(['first'], LONG, FOREVER)).release();
    await until(() => /ready|wait/.test(client.status), 'the client has connected');
    waitCount = 0;
    return { client, redlock };
  }

  beforeEach(async () => {
    countWaits();
    server = await RedisServer.start({ args: ['--repl-diskless-sync-delay', '0'] });
    proxy = await TcpProxy.start(server.port);
  });
  afterEach(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(clients.map((client) => closeSharedLocks(new Set([client]))));
    clients = [];
    restore();
    await proxy.close();
    await server.stop();
  });

  it('sends nothing through its client while it waits', async () => {
    const { client, redlock } = await connect();
    const sendCommand = spy(client, 'sendCommand');
    await proxy.close();
    const acquiring = redlock.acquire(['a'], LONG);
    await untilWaits(1);
    expect(sendCommand.called).to.equal(false);
    await proxy.accept();

    expect((await acquiring).value).to.equal(await server.command('GET', 'a'));
  });

  it('rides out the outage in one call while another call on the same client gives up', async () => {
    const { client, redlock } = await connect();
    const impatient = new Redlock([client], { ...ONCE, options: { outage_timeout: 2_000 } });
    await impatient.acquire(['second'], LONG, FOREVER);
    await proxy.close();
    const [givingUp, ridingOut] = [failureOf(impatient.acquire(['a'], LONG)), redlock.acquire(['b'], LONG)];
    await untilWaits(2);
    expect(await givingUp).to.be.instanceOf(ExecutionError);
    await proxy.accept();

    expect((await ridingOut).value).to.equal(await server.command('GET', 'b'));
  });

  it('leaves a lazyConnect client unconnected, because its program may never close it', async () => {
    const { client, redlock } = await connect({ lazyConnect: true });
    await proxy.close();
    const acquiring = redlock.acquire(['a'], LONG);
    await untilWaits(1);
    await proxy.accept();
    await acquiring;

    expect(client.status).to.equal('wait');
    await until(() => proxy.connections === 1, "only the library's own connection is left");
  });

  it('does not wait for a client of the redis package', async () => {
    const client = createClient({ url: `redis://127.0.0.1:${proxy.port}` }).on('error', () => {});
    const redlock = new Redlock([await client.connect()], ONCE);
    await redlock.acquire(['first'], LONG, FOREVER);
    await proxy.close();
    const error = await failureOf(redlock.acquire(['a'], LONG));
    await proxy.accept();
    await until(() => client.isReady, 'the client has reconnected');
    await redlock.quit();

    expect(error).to.be.instanceOf(ExecutionError);
    expect(waitCount).to.equal(0);
  });

  it('waits to release the lock of a using whose routine has outlasted the first duration', async () => {
    const { redlock } = await connect();
    const using = redlock.using(['a'], 6_000, () => sleep(6_100).then(() => proxy.close()));
    await untilWaits(1);
    await proxy.accept();
    await using;

    expect(await server.command('EXISTS', 'a')).to.equal(0);
  });

  it('does not wait with outage_timeout 0', async () => {
    const { redlock } = await connect({}, { outage_timeout: 0 });
    await proxy.close();

    expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
    expect(waitCount).to.equal(0);
  });

  it('does not wait for a client without a queue, even with a huge retryCount', async () => {
    const { client, redlock } = await connect({ enableOfflineQueue: false });
    const lock = await redlock.acquire(['a'], LONG);
    await proxy.close();
    await until(() => client.status !== 'ready', 'the client has lost its connection');
    const error = await failureOf(redlock.extend(lock, LONG, { retryCount: 1e4, retryDelay: 0 }));

    expect(error).to.be.instanceOf(ExecutionError);
    expect(waitCount).to.equal(0);
  });

  it('gives up early if the client is connected but no new connection can be made', async () => {
    const { client, redlock } = await connect();
    const id = await client.client('ID');
    proxy.refuse();
    await client.call('CLIENT', 'KILL', 'TYPE', 'normal');
    await client.call('CLIENT', 'KILL', 'TYPE', 'pubsub');

    expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
    expect(await client.client('ID')).to.equal(id);
    expect(waitCount).to.equal(1);

    // Later calls of this outage do not wait again, but those of the next one do.
    expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
    expect(waitCount).to.equal(1);
    await proxy.close();
    await proxy.accept();
    await redlock.acquire(['between'], LONG, FOREVER);
    await proxy.close();
    const acquiring = redlock.acquire(['a'], LONG);
    await untilWaits(2);
    await proxy.accept();
    await acquiring;
  });

  it("leaves the application's own commands in the client's queue", async () => {
    const { client, redlock } = await connect({}, { outage_timeout: 2_000 });
    await proxy.close();
    await until(() => client.status !== 'ready', 'the client has lost its connection');
    const before = client.incr('counter');
    await failureOf(redlock.acquire(['a'], LONG));
    const after = client.incr('counter');
    await proxy.accept();

    expect(await Promise.all([before, after])).to.eql([1, 2]);
  });

  it('does not wait for a server that refuses the lock', async () => {
    const { redlock } = await connect();
    await server.command('CONFIG', 'SET', 'maxmemory', 1);

    expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
    expect(waitCount).to.equal(0);
  });

  it('waits in its first call while one of two servers is silent', async () => {
    const other = await RedisServer.start();
    proxy.hold();
    clients = [proxy, other].map(({ port }) =>
      new Redis(port, '127.0.0.1', { disconnectTimeout: 0 }).on('error', () => {}),
    );
    const redlock = new Redlock(clients, { ...ONCE, options: { connect_timeout: 500, node_timeout: LONG } });
    try {
      const acquiring = redlock.acquire(['a'], LONG);
      await untilWaits(1);
      proxy.pass();

      expect((await acquiring).value).to.equal(await server.command('GET', 'a'));
    } finally {
      proxy.pass();
      await redlock.quit();
      await other.stop();
    }
  });

  it('rides out a silent server while a server that is listed before it is down', async () => {
    const [silent, healthy] = await Promise.all([RedisServer.start(), RedisServer.start()]);
    clients = [proxy, silent, healthy].map(({ port }) =>
      new Redis(port, '127.0.0.1', { disconnectTimeout: 0, maxRetriesPerRequest: null }).on('error', () => {}),
    );
    const redlock = new Redlock(clients, { retryCount: 2 });
    try {
      await redlock.acquire(['first'], LONG, FOREVER);
      await until(async () => (await silent.command('EXISTS', 'first')) === 1, 'the second server has voted');
      await Promise.all([proxy.close(), silent.pause()]);
      const acquiring = failureOf(redlock.acquire(['a'], LONG));
      await sleep(BEYOND_CATCH_UP_MS);
      await silent.resume();

      expect(await acquiring).to.have.property('value', await healthy.command('GET', 'a'));
    } finally {
      await closeSharedLocks(new Set(clients));
      await Promise.all([silent.stop(), healthy.stop()]);
    }
  });

  it('waits only once for unused lazyConnect clients if one server is down and another is full', async () => {
    const others = await Promise.all([RedisServer.start(), RedisServer.start()]);
    clients = [proxy, ...others].map(({ port }) => new Redis(port, '127.0.0.1', { lazyConnect: true }));
    const redlock = new Redlock(clients, { ...ONCE, options: { node_timeout: LONG } });
    try {
      await redlock.acquire(['first'], LONG, FOREVER);
      await proxy.close();
      await others[0].command('CONFIG', 'SET', 'maxmemory', 1);
      const hasWaited = async (): Promise<boolean> => {
        expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
        return waitCount > 0;
      };
      await until(hasWaited, 'a call has waited in vain');
      waitCount = 0;

      expect(await hasWaited()).to.equal(false);
    } finally {
      await closeSharedLocks(new Set(clients));
      await Promise.all(others.map((other) => other.stop()));
    }
  });

  describe('because it has become a replica', () => {
    let promoted: RedisServer;

    beforeEach(async () => {
      promoted = await RedisServer.start({ args: ['--repl-diskless-sync-delay', '0'] });
    });
    afterEach(() => promoted.stop());

    async function demote(): Promise<void> {
      await replicate(server, promoted);
      await promoted.command('REPLICAOF', 'NO', 'ONE');
      await replicate(promoted, server);
    }

    it('does not wait for a client that stays on the replica', async () => {
      const { redlock } = await connect();
      await demote();

      expect(await failureOf(redlock.acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
      expect(waitCount).to.equal(0);
    });

    it('follows the address to the new master if the client has reconnectOnError', async () => {
      const { redlock } = await connect({ reconnectOnError: () => 2 });
      await demote();
      const acquiring = redlock.acquire(['a'], LONG);
      await untilWaits(1);
      proxy.redirectTo(promoted.port);

      expect((await acquiring).value).to.equal(await promoted.command('GET', 'a'));
    });
  });
});

describe('A Redlock with an idle Cluster client', () => {
  let cluster: RedisCluster;
  let client: Cluster;

  beforeEach(async () => {
    cluster = await RedisCluster.start();
    client = new Cluster(cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port }))).on('error', () => {});
    await until(() => client.status === 'ready', 'the client has connected');
  });
  afterEach(async () => {
    restore();
    client.disconnect();
    await closeSharedLocks(new Set([client]));
    await cluster.stop();
  });

  it('waits while all nodes are down, although the client stays ready', async () => {
    const redlock = new Redlock([client], ONCE);
    await redlock.acquire(['first'], LONG, FOREVER);
    await Promise.all(cluster.nodes.map((node) => node.server.kill()));
    const acquiring = failureOf(redlock.acquire(['a'], LONG));

    expect(await Promise.race([acquiring, sleep(BEYOND_CATCH_UP_MS, 'waits')])).to.equal('waits');
    expect(client.status).to.equal('ready');
    client.disconnect();
    expect(await acquiring).to.be.instanceOf(ExecutionError);
  });

  it('believes the client in its first call, when it knows nothing about the nodes itself', async () => {
    const outlasts = spy(OutageWait.prototype, 'outlasts');
    await Promise.all(cluster.nodes.slice(1).map((node) => node.server.kill()));

    expect(await failureOf(new Redlock([client], ONCE).acquire(['a'], LONG))).to.be.instanceOf(ExecutionError);
    // The result would be false if the call had waited for the client until its time was over.
    expect(await outlasts.firstCall.returnValue).to.equal(true);
  });
});
