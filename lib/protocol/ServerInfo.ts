/** Parses what a server reports about itself during the handshake. */

import { parseInteger } from './replies';

/** A text field is empty if the server does not report it, for example because INFO is denied. */
export interface ServerInfo {
  /** Whether the server allows INFO. */
  readonly allowsInfo: boolean;
  /** Redis's `run_id`, which changes with every restart and is the same under all of the server's addresses. */
  readonly runId: string;
  /**
   * Whether a restart with data changes `runId`. If the server reports no run id, the handshake fills in a substitute,
   * which changes only if the uptime is reported.
   */
  readonly showsRestarts: boolean;
  /**
   * The start of the replication id that the server had before its latest promotion; empty if it reports none. The
   * server forgets that id once it has had no replica for `repl-backlog-ttl`.
   */
  readonly promotedFrom: string;
  /** The start of `master_replid`, which changes when the server synchronizes from another one or is promoted. */
  readonly replicationId: string;
  /** The uptime in seconds; null if it is not reported. */
  readonly uptimeS: number | null;
  /** The second in which the server started, as Unix time on its own clock; null if it is not reported. */
  readonly startedAtS: number | null;
  /** False only if the server reports that it has loaded no key from a snapshot, which Redis does since 7.0. */
  readonly mayHaveLoadedSnapshot: boolean;
  readonly isReplica: boolean;
  readonly hasReplicas: boolean;
  /** Whether `min-replicas-to-write` is in effect; null if the server does not report its replication. */
  readonly hasMinReplicas: boolean | null;
  /** Whether this version of Redis lets scripts write in spite of `min-replicas-to-write`. */
  readonly scriptsIgnoreMinReplicas: boolean;
  /** Null if it is not reported. */
  readonly hasAppendOnlyFile: boolean | null;
  /**
   * Whether the server has had its append-only file since its start, and so got its data from that file. Turning the
   * file on later, as an operator does after restoring a snapshot, shows as a rewrite.
   */
  readonly hasReplayedAppendOnlyFile: boolean;
  /** The number of keys in each database that has any, by the database's number. */
  readonly keyCounts: ReadonlyMap<number, number>;
  readonly isLoading: boolean;
  /** Any policy other than `noeviction` may evict a lock when the server is full. Null if it is not reported. */
  readonly maxmemoryPolicy: string | null;
  /** False only if the server reports a `maxmemory` of 0, in which case no policy evicts anything. */
  readonly mayHaveMemoryLimit: boolean;
  readonly isSentinel: boolean;
  readonly isClustered: boolean;
  /** Whether the server is Microsoft Garnet. */
  readonly isGarnet: boolean;
  /** The result of CLIENT ID; null if it is denied or unusable. */
  readonly connectionId: number | null;
  /** Our side of this connection, as the server sees it. */
  readonly clientAddress: string;
}

/** Matches the versions before 6.0.17, and 6.2.0 to 6.2.6. */
const VERSIONS_IGNORING_MIN_REPLICAS = /^(?:[1-5]\.|6\.0\.(?:\d|1[0-6])$|6\.2\.[0-6]$)/;

function parseInfoFields(info: string | null): ReadonlyMap<string, string> {
  const lines = [...(info ?? '').matchAll(/^([^:\r\n]*):(.*)$/gm)];
  return new Map(lines.map(([, name = '', value = '']) => [name, value]));
}

/**
 * Whether a reply to INFO shows a replica. `redis-cli --rdb` is listed as one while it fetches a backup, but can never
 * be promoted. It announces no port, and acknowledges no data. The port alone would not do, because a real replica that
 * listens only for TLS can announce 0 too.
 */
export function showsReplica(info: string): boolean {
  const backupCount = info.match(/^slave\d+:ip=[^,]*,port=0,state=\w+,offset=0,/gm)?.length ?? 0;
  return Number(/^connected_slaves:(\d+)/m.exec(info)?.[1] ?? 0) > backupCount;
}

function hasBegunRewrite(fields: ReadonlyMap<string, string>): boolean {
  const isInProgress = fields.get('aof_rewrite_in_progress') === '1' || fields.get('aof_rewrite_scheduled') === '1';
  return isInProgress || (fields.get('aof_last_rewrite_time_sec') ?? '-1') !== '-1';
}

/** Parses the lines of the keyspace section, such as `db0:keys=12,expires=3`. */
function parseKeyCounts(fields: ReadonlyMap<string, string>): ReadonlyMap<number, number> {
  const databases = [...fields].filter(([name]) => /^db\d+$/.test(name));
  return new Map(databases.map(([name, value]) => [Number(name.slice(2)), Number(/keys=(\d+)/.exec(value)?.[1] ?? 0)]));
}

function parseStart(
  fields: ReadonlyMap<string, string>,
): Pick<ServerInfo, 'showsRestarts' | 'uptimeS' | 'startedAtS' | 'mayHaveLoadedSnapshot'> {
  const uptimeS = parseInteger(fields.get('uptime_in_seconds'));
  const clockMicros = parseInteger(fields.get('server_time_usec'));
  return {
    showsRestarts: Boolean(fields.get('run_id')) || uptimeS !== null,
    uptimeS,
    // Redis computes its uptime as a difference of whole seconds, so this is exact.
    startedAtS: uptimeS === null || clockMicros === null ? null : Math.floor(clockMicros / 1e6) - uptimeS,
    mayHaveLoadedSnapshot: fields.get('rdb_last_load_keys_loaded') !== '0',
  };
}

/** Takes the replies to INFO, CLIENT ID and CLIENT INFO, or null for a command that was denied. */
export function parseServerInfo(
  info: string | null,
  connectionId: number | null,
  clientInfo: string | null,
): ServerInfo {
  const fields = parseInfoFields(info);
  // Ids are passed to scripts and stored, so keep only word characters. Joining them also creates a new string, whereas
  // a substring would make V8 retain the whole INFO reply.
  const idField = (name: string): string => (fields.get(name)?.match(/\w/g) ?? []).join('');
  const wasPromoted = (fields.get('second_repl_offset') ?? '-1') !== '-1';
  return {
    allowsInfo: info !== null,
    runId: idField('run_id'),
    promotedFrom: wasPromoted ? idField('master_replid2').slice(0, 8) : '',
    replicationId: idField('master_replid').slice(0, 16),
    ...parseStart(fields),
    isReplica: ['slave', 'replica'].includes(fields.get('role') ?? ''),
    hasReplicas: showsReplica(info ?? ''),
    // Redis reports this field only if both min-replicas-to-write and min-replicas-max-lag are set.
    hasMinReplicas: fields.has('min_slaves_good_slaves') || (fields.has('role') ? false : null),
    scriptsIgnoreMinReplicas: VERSIONS_IGNORING_MIN_REPLICAS.test(fields.get('redis_version') ?? ''),
    hasAppendOnlyFile: fields.has('aof_enabled') ? fields.get('aof_enabled') === '1' : null,
    hasReplayedAppendOnlyFile: fields.get('aof_enabled') === '1' && !hasBegunRewrite(fields),
    keyCounts: parseKeyCounts(fields),
    isLoading: fields.get('loading') === '1',
    maxmemoryPolicy: fields.get('maxmemory_policy') ?? null,
    mayHaveMemoryLimit: fields.get('maxmemory') !== '0',
    // The field is called redis_mode, server_mode in Valkey and redict_mode in Redict.
    isSentinel: [...fields].some(([name, value]) => name.endsWith('_mode') && value === 'sentinel'),
    isClustered: fields.get('cluster_enabled') === '1',
    isGarnet: fields.has('garnet_version'),
    // A proxy may reply 0. Redis 6 takes CLIENT KILL ID 0 to mean no filter, and would disconnect every client.
    connectionId: connectionId === 0 ? null : connectionId,
    clientAddress: /\baddr=(\S+)/.exec(clientInfo ?? '')?.[1] ?? '',
  };
}

/**
 * Whether a server can keep its locks across a restart: it has an append-only file and takes no part in failovers. INFO
 * does not show `appendfsync`, so `options.durable` has to vouch for that.
 */
export function isDurable({ hasAppendOnlyFile, hasReplicas, promotedFrom }: ServerInfo): boolean {
  return hasAppendOnlyFile === true && !hasReplicas && promotedFrom === '';
}
