/** Determines which database an injected client is using, which may differ from the one in its options. */
import { printable } from '../../contract/printable';
import { STOP_FIRST } from '../../contract/remedies';
import { withTimeout } from '../../runtime/sleep';
import { isCluster, readClientSettings } from './clientSettings';
import { isSentinelClient } from './sentinelClient';

/** How long to wait for CLIENT INFO, in ms. The command may be queued behind a blocking command such as BLPOP. */
const CLIENT_INFO_TIMEOUT_MS = 1_000;

/** The members of a `redis` (node-redis) client that reveal its current database. */
interface NodeRedisClient {
  /** Version 3: the database of the last SELECT that the server has confirmed. */
  readonly selected_db?: number | string;
  /** Version 3: the commands that await a reply, and those that have not been sent yet. */
  readonly command_queue?: CommandQueue;
  readonly offline_queue?: CommandQueue;
  /** Version 4 and later: true from `connect()` until the client is closed. */
  readonly isOpen?: boolean;
  /** Recent versions: `host:port/db-random`, with the database that the client selects when it connects. */
  readonly _clientId?: string;
  readonly options?: { readonly legacyMode?: boolean };
  /** Version 4 in legacy mode: the promise-based API. The getter throws in any other mode. */
  readonly v4?: NodeRedisClient;
  sendCommand(args: readonly string[]): Promise<unknown>;
}

interface CommandQueue {
  toArray(): readonly { readonly command: string; readonly args: readonly unknown[] }[];
}

export interface SelectedDatabase {
  readonly db: number;
  /** Set if other processes might lock in a different database. */
  readonly warning: string | null;
}

/**
 * Finds the database that an injected client currently uses. After a SELECT this differs from the client's options, and
 * a lock in the configured database would not exclude a service that names the selected one in its URI.
 *
 * @param path the client's position in the configuration, for messages
 * @throws the signal's reason if the signal fires first
 */
export async function selectedDatabase(
  client: object,
  path: string,
  signal: AbortSignal | null,
): Promise<SelectedDatabase> {
  // For ioredis and iovalkey, the settings already reflect SELECT. A Sentinel client of `redis` returns each pooled
  // connection to the configured database.
  const { db: configured = null, clusterDb } = readClientSettings(client, path);
  if (isCluster(client)) return { db: 0, warning: clusterWarning(path, Number(clusterDb)) };
  // `Number(process.env.UNSET)` is NaN, with which a client stays in database 0.
  const fallback = Number(configured) || 0;
  if (isSentinelClient(client)) return { db: fallback, warning: null };
  let db: number;
  let conflict: string | null = null;
  try {
    conflict = databaseConflictWarning(client as NodeRedisClient, path, fallback);
    db = (await nodeRedisDatabase(client as NodeRedisClient, signal)) ?? fallback;
  } catch {
    signal?.throwIfAborted();
    const warning =
      `Could not find out which database the client in ${path} has selected, because CLIENT INFO failed or got no ` +
      'reply in time. The lock uses database 0. To choose the database and remove this warning, pass the database ' +
      `option to createClient(). A database other than 0 moves the locks. ${STOP_FIRST}`;
    return { db: fallback, warning: configured === null ? warning : conflict };
  }
  const warning =
    `The client in ${path} was created for database ${fallback} but has selected database ${db}, so the lock uses ` +
    `database ${db}. A process whose lock opens before the select() uses database ${fallback}, and does not see ` +
    `these locks. To remove this warning, create the client for database ${db}`;
  return { db, warning: conflict ?? (db === fallback ? null : warning) };
}

/** Since version 5, a URL that ends in `/0` overwrites `database` in the options, but the client still selects it. */
function databaseConflictWarning({ _clientId = '' }: NodeRedisClient, path: string, configured: number): string | null {
  const initial = Number(/\/(\d+)-\w+$/.exec(_clientId)?.[1] ?? configured);
  if (initial === configured) return null;
  return (
    `The client in ${printable(path)} connects to database ${initial}, but its URL or options say ${configured}. A ` +
    `lock that opens while the client is not connected uses database ${configured}, and does not exclude the others. ` +
    `End the client's URL with /${initial}, which can move the locks. ${STOP_FIRST}`
  );
}

/** A cluster of Valkey 9 can have several databases. Following the client would move the locks of running processes. */
function clusterWarning(path: string, db: number): string | null {
  if (!db) return null;
  return (
    `The cluster client in ${printable(path)} is set to database ${db}, but in a cluster the lock always uses ` +
    'database 0, so never flush that one. Give each application that shares the cluster its own key_prefix. To ' +
    `remove this warning, also give the lock a client without a database. ${STOP_FIRST}`
  );
}

/** @returns null for a client of another package, or one that cannot have selected a database yet */
async function nodeRedisDatabase(client: NodeRedisClient, signal: AbortSignal | null): Promise<number | null> {
  if (client.command_queue !== undefined) {
    // Programs for version 3 often call select() without waiting for the reply.
    const pending = [client.command_queue, client.offline_queue].flatMap((queue) => queue?.toArray() ?? []);
    const db = Number(pending.findLast(({ command }) => command === 'select')?.args[0] ?? client.selected_db);
    return Number.isInteger(db) ? db : null;
  }
  if (client.isOpen !== true) return null;
  // Later versions keep the database in a private field, so only the server can tell.
  const sender = client.options?.legacyMode === true ? (client.v4 ?? client) : client;
  const info = await withTimeout(sender.sendCommand(['CLIENT', 'INFO']), CLIENT_INFO_TIMEOUT_MS, signal, Error);
  const [, db] = /(?:^| )db=(\d+)/.exec(String(info)) ?? [];
  if (db === undefined) throw new Error('The reply to CLIENT INFO names no database');
  return Number(db);
}
