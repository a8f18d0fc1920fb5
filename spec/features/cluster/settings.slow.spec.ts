import { expect } from 'chai';
import { ConfigException, ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, collectWarnings, thrownBy, GENEROUS_TIMEOUTS, useLocks } from '../../support/locks';
import { freePort } from '../../support/freePort';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';
import { waitUntilReady, seededBy, isGrantedTo, statesOf, useClusters } from './setup';

const TTL_MS = 60_000;
/** The timeout outlasts the test, so a test fails if `open` keeps retrying after a permanent error. */
const LONG_TIMEOUTS = { ...GENEROUS_TIMEOUTS, connect_timeout: 600_000 } as const;

describe('The connection settings for a cluster', () => {
  const locks = useLocks();
  const start = useClusters();

  it('are suggested in the error if shards are configured as masters, and the suggestion works', async () => {
    const cluster = await start();
    const lock = locks.create({ connections: addressesOf(cluster.nodes), options: LONG_TIMEOUTS });
    const { message } = await thrownBy(lock.open(null), ConfigException, 'NOT_A_MASTER');
    expect(message).to.match(/is a Redis Cluster shard that serves only 546[12] of 16384 slots/);
    const [, nodes] = /configure cluster: '([^']+)' instead/.exec(message) ?? [];
    expect(nodes).to.be.oneOf(cluster.nodes.map(({ address }) => address));

    const repaired = await locks.open({ connection: { cluster: nodes } });
    expect(await repaired.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
  });

  it('are explained in the error if the address is not a cluster node', async () => {
    const server = await RedisServer.start();
    try {
      const address = `127.0.0.1:${server.port}`;
      const lock = locks.create({ connection: { cluster: address }, options: LONG_TIMEOUTS });
      const { message } = await thrownBy(lock.open(null), ConnectionException, 'NO_QUORUM');
      expect(message).to.include(`${address} is not a Redis Cluster node; configure host and port`);
    } finally {
      await server.stop();
    }
  });

  it('are explained in the error if the nodes announce an unreachable address', async () => {
    const dead = await freePort();
    const cluster = await start({ args: ['--cluster-announce-port', String(dead)] });
    const lock = locks.create({ connection: seededBy(...cluster.nodes), options: { connect_timeout: 2_000 } });
    const { message } = await thrownBy(lock.open(null), ConnectionException, 'NO_QUORUM');

    expect(message).to.include(`127.0.0.1:${dead}`).and.to.include('set cluster-announce-ip');
  });

  it('may name one address that leads to any of the nodes', async () => {
    const cluster = await start();
    const entry = await TcpProxy.start(cluster.nodes[1]?.port ?? 0);
    try {
      const lock = await locks.open({ connection: { cluster: `127.0.0.1:${entry.port}` } });
      await waitUntilReady(lock);
      expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
      await lock.close(null);
    } finally {
      await entry.close();
    }
  });

  it('may include dead nodes, as long as one node is up', async () => {
    const cluster = await start();
    const [node = expect.fail()] = cluster.nodes;
    const dead = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`);
    const lock = await locks.open({
      connection: { cluster: [...dead, node.address].join() },
      options: GENEROUS_TIMEOUTS,
    });

    expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
  });

  it('may start with a node that has left the cluster but is still running', async () => {
    const cluster = await start();
    const removed = await cluster.add();
    await Promise.all(cluster.nodes.slice(0, 3).map((node) => node.command('CLUSTER', 'FORGET', removed.id)));
    await removed.command('CLUSTER', 'RESET', 'HARD');
    const lock = await locks.open({
      connection: seededBy(removed, cluster.nodes[0] ?? expect.fail()),
      options: GENEROUS_TIMEOUTS,
    });

    expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
  });

  it('may name one address behind which the whole cluster is replaced', async () => {
    const [cluster, next] = await Promise.all([start(), start()]);
    const entry = await TcpProxy.start(cluster.nodes[0]?.port ?? 0);
    try {
      const lock = await locks.open({ connection: { cluster: `127.0.0.1:${entry.port}` } });
      await waitUntilReady(lock);
      await cluster.stop();
      entry.redirectTo(next.nodes[0]?.port ?? 0);
      await until(() => statesOf(lock).includes('quarantined'), 'the lock has found the new cluster', PATIENT_MS);

      expect(await isGrantedTo(lock, 'key'), 'the old cluster may have granted this lock').to.equal(false);
      await lock.close(null);
    } finally {
      await entry.close();
    }
  });

  it('may name a replica', async () => {
    const cluster = await start({ replicas: 1 });
    const lock = await locks.open({
      connection: seededBy(cluster.nodes[4] ?? expect.fail()),
      options: GENEROUS_TIMEOUTS,
    });
    await waitUntilReady(lock);

    expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
  });

  it('need the ACL permission for CLUSTER SLOTS, and the error includes the command that grants it', async () => {
    const cluster = await start();
    const setUser = (...permissions: readonly string[]): Promise<unknown> =>
      Promise.all(cluster.nodes.map((node) => node.command('ACL', 'SETUSER', 'app', ...permissions)));
    await setUser('on', '>secret', '~*', '&*', '+@all', '-cluster|slots');
    const config = {
      connection: { ...seededBy(...cluster.nodes), username: 'app', password: 'secret' },
      options: LONG_TIMEOUTS,
    };
    const { message } = await thrownBy(locks.create(config).open(null), ConnectionException, 'NO_QUORUM');
    const [, line = ''] = /ACL SETUSER app ([^:;)]*\+cluster\|slots[^:;)]*)/.exec(message) ?? [];
    expect(line, message).to.include('+cluster|slots');

    await setUser(...line.replaceAll("'", '').trim().split(/\s+/));
    const lock = await locks.open(config);
    expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
  });

  it('need only the documented ACL permissions', async () => {
    const cluster = await start();
    const permissions = [
      ...['~{redlock:*}app:*', '~{redlock:*}redlock:*', '&redlock:free:*', '+cluster|slots', '+cluster|nodes'],
      ...['+eval', '+evalsha', '+script|load', '+get', '+set', '+del', '+type', '+pttl', '+exists', '+scan', '+info'],
      ...['+hget', '+hmget', '+hset', '+hdel', '+time', '+zpopmin', '+zadd', '+zrange', '+zrem', '+zrank', '+pexpire'],
      ...['+client|id', '+client|info', '+client|kill', '+publish', '+subscribe', '+unsubscribe', '+pubsub|numsub'],
    ];
    await Promise.all(
      cluster.nodes.map((node) =>
        node.command('ACL', 'SETUSER', 'app', 'on', '>secret', 'resetchannels', ...permissions),
      ),
    );
    const warnings: string[] = [];
    const connection = { ...seededBy(...cluster.nodes), username: 'app', password: 'secret' };
    const options = { ...LONG_TIMEOUTS, key_prefix: 'app:' };
    const lock = await locks.open({ connection, options }, collectWarnings(warnings));
    await waitUntilReady(lock);

    expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
    expect(warnings).to.deep.equal([]);
  });

  for (const [primaries, expectedWarning] of [
    // The warning is logged as soon as any two voting slots have connected.
    [1, /serves slot \d+ and slot \d+.* Move slot 10845 and slot 16305 .* only one shard/],
    [2, /serves slot 10845 and slot 16305.* Move slot 16305 to/],
  ] as const) {
    it(`work with ${primaries} of three primaries, and cause a warning`, async () => {
      const cluster = await start({ primaries });
      const warnings: string[] = [];
      const lock = await locks.open(
        { connection: seededBy(...cluster.nodes), options: GENEROUS_TIMEOUTS },
        collectWarnings(warnings),
      );
      await waitUntilReady(lock);

      expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(true);
      expect(statesOf(lock)).to.deep.equal(['ready', 'ready', 'ready']);
      const matching = warnings.filter((warning) => warning.includes('One node of the cluster serves'));
      expect(matching).to.have.length(1);
      expect(matching[0]).to.match(expectedWarning).and.to.include('no lock can be acquired');
    });
  }
});
