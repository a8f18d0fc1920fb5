/**
 * A lock is where its client is. If the client names two servers or two databases, which of them the lock finds can
 * depend on the moment at which it looks, so it refuses the client.
 */
import { configError } from '../../../contract/configErrors';
import { STOP_FIRST } from '../../../contract/remedies';
import { withTimeout } from '../../../runtime/sleep';
import { formatHostAndPort } from '../../MasterEndpoint';
import { DEFAULT_PORT } from '../uri/redisUri';
import { type ClientSettings, isCluster, readClientSettings, toAddress, trackedDatabase } from './clientSettings';
import { isSentinelClient } from './sentinelClient';

/** How long to wait for CLIENT INFO, in ms. The command may be queued behind a blocking command such as BLPOP. */
const CLIENT_INFO_TIMEOUT_MS = 1_000;

type SocketAddress = Pick<ClientSettings, 'host' | 'port' | 'path'>;

/** The members of a client of `redis` (node-redis) 4 or later that reveal where it is. */
interface NodeRedisClient {
  readonly options?: SocketAddress & {
    readonly url?: string;
    readonly socket?: SocketAddress;
    readonly legacyMode?: boolean;
  };
  /** True from `connect()` until the client is closed. */
  readonly isOpen?: boolean;
  /** Recent versions: `host:port/db-random` as of the client's creation, with `unknown` for a missing part. */
  readonly _clientId?: string;
  /** Version 4 in legacy mode: the promise-based API. The getter throws in any other mode. */
  readonly v4?: NodeRedisClient;
  sendCommand?(args: readonly string[]): Promise<unknown>;
}

export class ClientLocation {
  // These are private at run time too, because the client and its URL contain the password.
  readonly #client: NodeRedisClient;
  /** The options of a standalone client of `redis` when the lock received it, and the address that it was made for. */
  readonly #origin: { url: string | undefined; socket: SocketAddress; address: string } | null;

  /** @param path the client's position in the configuration, for messages */
  constructor(
    client: NodeRedisClient,
    private readonly path: string,
  ) {
    const { url, socket } = client.options ?? {};
    this.#client = client;
    this.#origin = socket && client.isOpen !== undefined ? { url, socket, address: addressAtCreation(client) } : null;
  }

  /**
   * `redis` writes the address of a client's `url` into its `socket` object. If clients A and B share that object, the
   * options of A name the server of B. A client that really moves replaces its `url` or `socket` instead.
   */
  checkAddress(): void {
    const { options = {} } = this.#client;
    const origin = this.#origin;
    if (origin === null || options.url !== origin.url || options.socket !== origin.socket) return;
    const written = formatSocketAddress(origin.socket, options);
    if (written === origin.address) return;
    throw configError(
      this.path,
      `is a client that was created for ${origin.address}, but ${written} has been written into its socket object, ` +
        'as duplicate({ url }) does. Create each client with its final address and its own copy of that object, ' +
        `which can move the locks. ${STOP_FIRST}`,
    );
  }

  /** Returns the client's database. It follows an earlier `select()` only if it could also see a later one. */
  async database(signal: AbortSignal | null, warn: (message: string) => void): Promise<number> {
    const client = this.#client;
    const { db: configured = null, clusterDb } = readClientSettings(client, this.path);
    // `Number(process.env.UNSET)` is NaN, with which a client stays in database 0.
    const db = Number(configured) || 0;
    if (isCluster(client))
      this.#expect(
        0,
        clusterDb || 0,
        'is set to',
        'Give the lock a cluster client without a database, and each application its own key_prefix',
      );
    if (isCluster(client) || isSentinelClient(client) || client.isOpen === undefined) return db;
    const [, inQuery] = /^\w+:\/\/[^/?]*\/?\?(?:.*&)?db=(\d+)/.exec(client.options?.url ?? '') ?? [];
    this.#expect(db, inQuery, 'ignores the ?db= of its URL, which names');
    this.#expect(db, /\/(\d+)-\w+$/.exec(client._clientId ?? '')?.[1], 'connects to');
    const selected = await askForDatabase(client, signal).catch(() => {
      signal?.throwIfAborted();
      if (configured !== null) return;
      warn(
        `Could not find out which database the client in ${this.path} has selected, because CLIENT INFO failed or ` +
          'got no reply in time. The lock uses database 0. To choose the database and remove this warning, pass the ' +
          `database option to createClient(). A database other than 0 moves the locks. ${STOP_FIRST}`,
      );
    });
    this.#expect(db, selected ?? db, 'has selected');
    return db;
  }

  /** Is cheap enough for every attempt, and sends no command. */
  checkDatabase(db: number): void {
    let selected: number | undefined;
    try {
      selected = trackedDatabase(this.#client);
    } catch {
      // A proxy may throw once the application has disposed of its client. The lock has its own connection.
    }
    if (selected !== undefined) this.#expect(db, Number(selected) || 0, 'has since selected');
  }

  #expect(
    db: number,
    named: unknown,
    verb: string,
    remedy = 'Give the lock a client that names one database, in its options or the path of its URL, and stays in it',
  ): void {
    if (named === undefined || Number(named) === db) return;
    const problem = `is a client that ${verb} database ${Number(named)}, but the lock would use database ${db}`;
    throw configError(this.path, `${problem}. ${remedy}. That can move the locks. ${STOP_FIRST}`);
  }
}

/** `redis` keeps the selected database in a private field, so only the server can tell. */
async function askForDatabase(client: NodeRedisClient, signal: AbortSignal | null): Promise<string | undefined> {
  const sender = client.options?.legacyMode === true ? (client.v4 ?? client) : client;
  if (client.isOpen !== true || sender.sendCommand === undefined) return undefined;
  const info = await withTimeout(sender.sendCommand(['CLIENT', 'INFO']), CLIENT_INFO_TIMEOUT_MS, signal, Error);
  return /(?:^| )db=(\d+)/.exec(String(info))?.[1];
}

function addressAtCreation({ options = {}, _clientId = '' }: NodeRedisClient): string {
  const { url = '', socket } = options;
  const recorded = /^(.*):(\w+)\/\w+-\w+$/.exec(_clientId)?.map((part) => (part === 'unknown' ? null : part));
  if (recorded) return formatSocketAddress({ path: socket?.path, host: recorded[1], port: recorded[2] }, options);
  if (!URL.canParse(url)) return formatSocketAddress({ ...socket }, options);
  const { hostname, port } = new URL(url);
  return formatSocketAddress({ ...socket, host: hostname, ...(port !== '' && { port }) }, options);
}

/** What `socket` lacks, the lock reads from the options beside it, where `redis` 3 had the address. */
const formatSocketAddress = ({ path, host, port }: SocketAddress, beside: SocketAddress = {}): string =>
  path ||
  beside.path ||
  formatHostAndPort(toAddress({ host: host ?? beside.host, port: port ?? beside.port }, DEFAULT_PORT));
