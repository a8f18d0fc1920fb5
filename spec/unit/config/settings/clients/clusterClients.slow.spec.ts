import { expect } from 'chai';
import { parseConfig } from '../../../../../lib/config/LockConfig';
import { formatHostAndPort, type MasterEndpoint } from '../../../../../lib/config/MasterEndpoint';
import { HostileMaster } from '../../../../support/HostileMaster';
import { configErrorOf, configMessageOf } from '../../../../support/configErrorOf';
import { resolveMasters } from '../../../../support/resolveMasters';

interface Connecting {
  connect(): Promise<unknown>;
  disconnect(): unknown;
}

/** Encodes the CLUSTER SLOTS reply of a single-node cluster. */
const encodedSlots = (host: string, port: number): Buffer =>
  Buffer.from(`*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$${host.length}\r\n${host}\r\n:${port}\r\n$2\r\nid\r\n`);

/** Loads a package without its types, because the declarations of different versions conflict. */
const load = (name: string): Record<string, unknown> =>
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  require(name) as Record<string, unknown>;

const create = (name: string, nodes: unknown, options: object = {}): object => {
  const Cluster = load(name)['Cluster'] as new (nodes: unknown, options: object) => object;
  return new Cluster(nodes, { lazyConnect: true, ...options });
};

const createCluster = (name: string, options: object): object =>
  (load(name)['createCluster'] as (options: object) => object)(options);

const mastersOf = (client: unknown): Promise<readonly MasterEndpoint[]> =>
  resolveMasters(null, parseConfig(client), null);

/**
 * Summarizes in one line the settings that the lock copies from a client, and checks that all three masters share them.
 */
async function copiedSettings(client: object): Promise<string> {
  const masters = await mastersOf(client);
  expect(masters.map(({ address }) => address)).to.deep.equal(['slot 5399', 'slot 10845', 'slot 16305']);
  const lines = masters.map(({ target, db, username, password, tls, injected }) => {
    const nodes = target.kind === 'slot' ? target.cluster.nodes.map(formatHostAndPort).join() : 'no cluster';
    const credentials = password && `${username ?? 'default'}:${password.reveal()}`;
    return [nodes, db, credentials, parseConfig(client).options.keyPrefix, tls && 'tls', injected?.family]
      .filter(Boolean)
      .join(' ');
  });
  expect(new Set(lines)).to.have.property('size', 1);
  return lines[0] ?? '';
}

/** Returns the address to which the lock maps the node 10.0.0.1:6379, and checks that it leaves other nodes alone. */
async function mappedAddress(client: object): Promise<unknown> {
  const [master] = await mastersOf(client);
  const cluster = master?.target.kind === 'slot' ? master.target.cluster : null;
  const unmapped = { host: '10.0.0.2', port: 6379 };
  expect(cluster?.mapAddress?.(unmapped)).to.deep.equal(unmapped);
  return cluster?.mapAddress?.({ host: '10.0.0.1', port: 6379 });
}

const inside = '10.0.0.1:6379';
const outside = { host: 'outside', port: 1 };
const maps = [{ [inside]: outside }, (address: string) => (address === inside ? outside : undefined)];

describe('The settings of an injected cluster client', () => {
  for (const name of ['ioredis', 'ioredis5', 'ioredis4', 'iovalkey']) {
    const common = { username: 'u', password: 'p', tls: {}, family: 6, db: 0 };
    const settings: [nodes: unknown, options: object, expected: string][] = [
      [[{ host: 'A' }, { host: 'b', port: '1' }, 7000], {}, 'a:6379,b:1,localhost:7000'],
      [['redis://a', 'b:1', '//c', '7000', 'A:6379'], {}, 'a:6379,b:1,c:6379,localhost:7000'],
      [['a'], { keyPrefix: 'shop:', redisOptions: common }, 'a:6379 u:p shop: tls 6'],
      [['rediss://:p%40@a', 'b'], { redisOptions: { password: undefined } }, 'a:6379,b:6379 default:p@ tls'],
      [[{ host: 'a', username: 'u', password: 'p' }], { redisOptions: { password: 'q' } }, 'a:6379 default:q'],
    ];
    it(`are copied from ${name}`, async () => {
      for (const [nodes, options, expected] of settings)
        expect(await copiedSettings(create(name, nodes, options))).to.equal(expected);
      for (const natMap of maps) expect(await mappedAddress(create(name, ['a'], { natMap }))).to.deep.equal(outside);
    });
  }

  for (const name of ['redis', 'redis6']) {
    const defaults = { username: 'u', password: 'p', socket: { tls: true, family: 6 } };
    const settings: [options: object, expected: string][] = [
      [{ rootNodes: [{ url: 'redis://A' }, { socket: { host: 'b', port: 1 } }] }, 'a:6379,b:1'],
      [{ rootNodes: [{ url: 'redis://a' }], defaults }, 'a:6379 u:p tls 6'],
      [{ rootNodes: [{ url: 'rediss://a', username: 'u', password: 'p' }] }, 'a:6379 u:p tls'],
    ];
    it(`are copied from ${name}`, async () => {
      for (const [options, expected] of settings)
        expect(await copiedSettings(createCluster(name, options))).to.equal(expected);
      const rootNodes = [{ url: 'redis://a' }];
      for (const nodeAddressMap of maps)
        expect(await mappedAddress(createCluster(name, { rootNodes, nodeAddressMap }))).to.deep.equal(outside);
    });
  }

  it('include the keyPrefix of redis6', async () => {
    const client = createCluster('redis6', { rootNodes: [{ url: 'redis://a' }], keyPrefix: 'shop:' });
    expect(await copiedSettings(client)).to.equal('a:6379 shop:');
  });

  describe('that reveals its nodes only after connecting', () => {
    let node: HostileMaster;
    /** The node announces an internal address that differs from the one on which it listens. */
    const slots = encodedSlots('10.0.0.1', 6379);

    beforeEach(async () => {
      node = await HostileMaster.start((command) => (command === 'CLUSTER' ? slots : null));
    });
    afterEach(() => node.stop());

    const notConnectedMessage =
      'connections.0 is a Redis Cluster client whose nodes are not known yet. Connect it first, ' +
      "or pass { cluster: 'host:port' } instead";

    it('are copied from redis4 once it has connected', async () => {
      const { host, port } = node;
      const defaults = { username: 'u', password: 'p' };
      const nodeAddressMap = { [inside]: { host, port } };
      const client = createCluster('redis4', {
        rootNodes: [{ socket: { host, port } }],
        defaults,
        nodeAddressMap,
      }) as Connecting;
      expect((await configErrorOf(() => mastersOf(client))).message).to.equal(notConnectedMessage);

      await client.connect();
      try {
        expect(await copiedSettings(client)).to.equal(`127.0.0.1:${port} u:p`);
        expect(await mappedAddress(client)).to.deep.include({ host, port });
      } finally {
        await client.disconnect();
      }
    });

    it('are copied from ioredis once it has resolved its SRV records', async () => {
      const { host, port } = node;
      const found = [{ name: host, port, priority: 1, weight: 1 }];
      const client = create('ioredis', ['_redis._tcp.locks'], {
        useSRVRecords: true,
        resolveSrv: (_: string, callback: (error: null, records: typeof found) => void) => callback(null, found),
        natMap: { [inside]: { host, port } },
        enableReadyCheck: false,
        redisOptions: { password: 'p' },
      }) as Connecting;
      expect((await configErrorOf(() => mastersOf(client))).message).to.equal(notConnectedMessage);

      await client.connect();
      try {
        expect(await copiedSettings(client)).to.equal(`127.0.0.1:${port} default:p`);
      } finally {
        client.disconnect();
      }
    });
  });
});

// These clients can connect only to Valkey 9, so the table in `placement.slow.spec.ts` lacks them.
describe('A cluster client of redis that has a database', () => {
  const options = { socket: { host: 'a' }, database: 2 };
  const clients = {
    redis4: () =>
      Object.defineProperty(createCluster('redis4', { rootNodes: [] }), 'nodeByAddress', {
        value: new Map([['a:6379', { client: { options } }]]),
      }),
    redis: () => createCluster('redis', { rootNodes: [{ url: 'redis://a' }], defaults: { database: 2 } }),
    redis6: () => createCluster('redis6', { rootNodes: [{ url: 'redis://a' }], defaults: { database: 2 } }),
  };
  for (const [name, make] of Object.entries(clients)) {
    it(`is refused, because the lock would use database 0: ${name}`, async () => {
      const message = await configMessageOf(() => resolveMasters(null, parseConfig(make()), null));
      expect(message).to.include('database 2').and.include('key_prefix');
    });
  }
});
