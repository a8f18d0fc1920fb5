/** The ways in which an application can make a client, for `placement.slow.spec.ts`. */
import { once } from 'node:events';

/** The members of all packages' clients that the specs use. The packages' own types are incompatible. */
export interface Client extends NodeJS.EventEmitter {
  readonly options: { url: string; port: number; socket: { port: number } };
  readonly status?: string;
  readonly isOpen?: boolean;
  connect(): Promise<unknown>;
  duplicate(overrides?: object): Client;
  withCommandOptions(options: object): Client;
  select(db: number | string, callback?: () => void): Promise<unknown>;
  set(key: string, value: string, callback?: (error: unknown) => void): unknown;
  disconnect(reconnects?: boolean): unknown;
  destroy?(): unknown;
  end(flush: boolean): void;
}

type Factory = 'createClient' | 'createClientPool' | 'createCluster' | 'createSentinel';
export type Package = Record<Factory, (...args: unknown[]) => Client> &
  Record<'default' | 'Cluster', new (...args: unknown[]) => Client>;

export interface Scene {
  /** The package, and a function that makes one of its standalone clients. */
  readonly api: Package;
  readonly create: (...args: unknown[]) => Client;
  /** The server that the application means, and another one. */
  readonly url: string;
  readonly port: number;
  readonly path: string;
  readonly otherUrl: string;
  readonly otherPort: number;
  readonly sentinels: readonly object[];
  readonly node: { readonly host: string; readonly port: number };
}

export interface Way {
  readonly make: (scene: Scene) => Client;
  /** Runs once the client has been told to connect, before the lock is created. */
  readonly before?: (client: Client, scene: Scene) => unknown;
  /** Runs once the lock is open. */
  readonly after?: (client: Client, scene: Scene) => unknown;
  /** Whether a client of `redis` connects only after the lock has opened. */
  readonly isLazy?: true;
  /** The message of the refusal. Without one, the lock must be beside the client's key. */
  readonly refusal?: RegExp;
  /** Whether the manual lists this way as one in which the lock cannot notice the difference. */
  readonly isUnnoticed?: true;
}

const host = '127.0.0.1';
const SHARED_SOCKET = /127\.0\.0\.1:\d+.*127\.0\.0\.1:\d+.*socket object.*Stop all processes/;
const LATE_SELECT = /since selected database 2.*use database 0.*Stop all processes/;
const CLUSTER_DATABASE = /set to database 2.*use database 0.*Stop all processes/;

const fromUrl = ({ create, url }: Scene): Client => create({ url });
const fromSocket = ({ create, port }: Scene): Client => create({ socket: { host, port } });
const ioredis = ({ create, url }: Scene): Client => create(url);
const select = (client: Client): unknown => client.select(2);
const duplicateElsewhere = (client: Client, { otherUrl }: Scene): Client => client.duplicate({ url: otherUrl });
const SELECTED = /has selected database 2.*Stop all processes/;

const IOREDIS: Record<string, Way> = {
  'a URL': { make: ({ create, url }) => create(`${url}/2`) },
  'a URL with ?db=': { make: ({ create, url }) => create(`${url}?db=2`) },
  'a port, a host and options': { make: ({ create, port }) => create(port, host, { db: 2 }) },
  'a Unix socket': { make: ({ create, path }) => create(path, { db: 2 }) },
  'a URL that contradicts the options': {
    make: ({ create, url, otherPort }) => create(`${url}/2`, { port: otherPort, db: 3 }),
  },
  'frozen options with text': { make: ({ create, port }) => create(Object.freeze({ host, port: `${port}`, db: '2' })) },
  'socket options that are meant for redis': { make: ({ create, url }) => create(url, { socket: { noDelay: true } }) },
  'shared options': {
    make: ({ create, url, otherUrl }) => {
      const options = { db: 2, lazyConnect: true };
      const client = create(url, options);
      create(otherUrl, options);
      return client;
    },
  },
  'a duplicate': {
    make: ({ create, otherUrl, port }) => create(otherUrl, { lazyConnect: true }).duplicate({ port, db: 2 }),
  },
  'the original of a duplicate': {
    make: ioredis,
    before: (client, { otherPort }) => client.duplicate({ port: otherPort, db: 2, lazyConnect: true }),
  },
  'a lazy connection': { make: ({ create, url }) => create(`${url}/2`, { lazyConnect: true }) },
  'an awaited select': { make: ioredis, before: select },
  'a select that is still queued': { make: ioredis, before: (client) => void select(client) },
  'a select, while the client reconnects': {
    make: ioredis,
    before: async (client) => {
      await select(client);
      client.disconnect(true);
      await once(client, 'connect');
    },
  },
  'a select on connecting': {
    make: ioredis,
    before: (client) => client.on('connect', () => void select(client)),
    refusal: LATE_SELECT,
  },
  'a late select': { make: ioredis, after: select, refusal: LATE_SELECT },
  'a late select that is undone': { make: ioredis, after: (client) => client.select(2).then(() => client.select(0)) },
  Sentinels: { make: ({ create, sentinels }) => create({ sentinels, name: 'locks', db: 2 }) },
  'Sentinels and a late select': {
    make: ({ create, sentinels }) => create({ sentinels, name: 'locks' }),
    after: select,
    refusal: LATE_SELECT,
  },
  'a cluster': { make: ({ api, node }) => new api.Cluster([node]) },
  // These clients drop the database of a startup node.
  'a cluster whose node has a database': { make: ({ api, node }) => new api.Cluster([{ ...node, db: 2 }]) },
  'a cluster with a database': {
    make: ({ api, node }) => new api.Cluster([node], { redisOptions: { db: 2 } }),
    refusal: CLUSTER_DATABASE,
  },
};

const NODE_REDIS: Record<string, Way> = {
  'a URL': { make: ({ create, url }) => create({ url: `${url}/2` }) },
};

const NODE_REDIS_3: Record<string, Way> = {
  'a port, a host and options': { make: ({ create, port }) => create(port, host, { db: 2 }) },
  'a Unix socket': { make: ({ create, path }) => create(path) },
  'frozen options': { make: ({ create, port }) => create(Object.freeze({ host, port, db: 2 })) },
  'a confirmed select': {
    make: fromUrl,
    before: (client) => new Promise<void>((resolve) => void client.select('2', resolve)),
  },
  'a select that is still queued': { make: fromUrl, before: (client) => void select(client) },
  'a late select': { make: fromUrl, after: select, refusal: LATE_SELECT },
};

const SINCE_NODE_REDIS_4: Record<string, Way> = {
  options: { make: ({ create, port }) => create({ socket: { host, port }, database: 2 }) },
  'a Unix socket': { make: ({ create, path }) => create({ socket: { path }, database: 2 }) },
  'an awaited select': { make: ({ create, url }) => create({ url, database: 1 }), before: select, refusal: SELECTED },
  'a select that is still queued': { make: fromUrl, before: (client) => void select(client), refusal: SELECTED },
  'a late select': { make: fromUrl, after: select, isUnnoticed: true },
  'only a port': { make: ({ create, port }) => create({ socket: { port } }) },
  'a URL that contradicts the options': {
    make: ({ create, url, otherPort }) => create({ url: `${url}/2`, socket: { port: otherPort }, database: 3 }),
  },
  'a URL whose port is in the options': {
    make: ({ create, port }) => create({ url: 'redis://LocalHost', socket: { port } }),
  },
  'a lazy connection': { make: ({ create, url }) => create({ url: `${url}/2` }), isLazy: true },
  'a duplicate': { make: ({ create, url, otherUrl }) => create({ url: otherUrl }).duplicate({ url: `${url}/2` }) },
  'the original of a duplicate for another database': {
    make: fromUrl,
    before: (client, { url }) => client.duplicate({ url: `${url}/2` }),
  },
  'the original of a duplicate with its own socket object': {
    make: fromUrl,
    before: (client, { otherUrl }) => client.duplicate({ url: otherUrl, socket: { ...client.options.socket } }),
  },
  'the original of a duplicate': { make: fromUrl, before: duplicateElsewhere, refusal: SHARED_SOCKET },
  'a shared socket object': {
    make: ({ create, url }) => create({ url, socket: { noDelay: true } }),
    before: (client, { create, otherUrl }) => create({ url: otherUrl, socket: client.options.socket }),
    refusal: SHARED_SOCKET,
  },
  'a cluster': { make: ({ api, node }) => api.createCluster({ rootNodes: [{ url: `redis://${host}:${node.port}` }] }) },
};

const SINCE_NODE_REDIS_5: Record<string, Way> = {
  'a frozen socket object': { make: ({ create, port }) => create({ socket: Object.freeze({ host, port }) }) },
  // A client of version 4 would itself move to the other server when it reconnects.
  'the original of a late duplicate': { make: fromUrl, after: duplicateElsewhere },
  'no URL, and a late duplicate': { make: fromSocket, after: duplicateElsewhere },
  'no URL, and a duplicate': { make: fromSocket, before: duplicateElsewhere, refusal: SHARED_SOCKET },
  'options that are reused with another URL': {
    make: fromUrl,
    before: (client, { create, otherUrl }) => create(Object.assign(client.options, { url: otherUrl })),
    refusal: SHARED_SOCKET,
  },
  'a view with command options': { make: ({ create, url }) => create({ url: `${url}/2` }).withCommandOptions({}) },
  'a pool': { make: ({ api, url }) => api.createClientPool({ url }), refusal: /address cannot be read/ },
  Sentinels: {
    make: ({ api, sentinels }) =>
      api.createSentinel({ name: 'locks', sentinelRootNodes: sentinels, nodeClientOptions: { database: 2 } }),
  },
};

/** The ways, by the name under which each package is installed. */
export const WAYS: Record<string, Record<string, Way>> = {
  ioredis: IOREDIS,
  ioredis5: IOREDIS,
  ioredis4: IOREDIS,
  iovalkey: IOREDIS,
  redis3: { ...NODE_REDIS, ...NODE_REDIS_3 },
  redis4: { ...NODE_REDIS, ...SINCE_NODE_REDIS_4 },
  redis: { ...NODE_REDIS, ...SINCE_NODE_REDIS_4, ...SINCE_NODE_REDIS_5 },
  redis6: { ...NODE_REDIS, ...SINCE_NODE_REDIS_4, ...SINCE_NODE_REDIS_5 },
};

// eslint-disable-next-line @typescript-eslint/no-require-imports
export const load = (name: string): Package => require(name) as Package;
