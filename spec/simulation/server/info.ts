import { hashed } from './hashed';
import type { SimulatedServer } from './SimulatedServer';

/** The replies to INFO and CLIENT INFO, in the format of Redis 7. */

/** The reply to INFO, with the fields that the library may read. */
export function infoOf(server: SimulatedServer, isReplica: boolean): string {
  const { name, runId, history, follower, hasReplica, hasAppendOnlyFile, node, keyspace, cacheKeys } = server;
  const clockMs = server.clockMs();
  const keyCount = keyspace.keys().length + cacheKeys;
  const fields = {
    redis_mode: node === null ? 'standalone' : 'cluster',
    ...(node !== null && { cluster_enabled: 1 }),
    run_id: runId,
    tcp_port: addressOf(name).port,
    server_time_usec: Math.floor(clockMs * 1000),
    uptime_in_seconds: Math.floor(clockMs / 1000) - Math.floor(server.startClockMs / 1000),
    rdb_last_load_keys_loaded: Number(server.hasLoadedSnapshot),
    maxmemory_policy: server.evictionPolicy,
    aof_enabled: Number(hasAppendOnlyFile),
    role: isReplica || (node !== null && node.self.follows !== null) ? 'slave' : 'master',
    connected_slaves: hasReplica ? 1 : 0,
    ...(follower !== null && {
      slave0: `ip=${addressOf(follower).host},port=${addressOf(follower).port},state=online`,
    }),
    master_replid: hashed(history.name).sha1,
    master_replid2: history.previous === null ? '0'.repeat(40) : hashed(history.previous).sha1,
    second_repl_offset: history.previous === null ? -1 : 1,
    ...(keyCount > 0 && { db0: `keys=${keyCount},expires=0,avg_ttl=0` }),
  };
  return Object.entries(fields)
    .map(([field, value]) => `${field}:${value}\r\n`)
    .join('');
}

/** The reply to CLIENT INFO. */
export function connectionInfoOf({ name }: SimulatedServer, connectionId: number): string {
  const { host, port } = addressOf(name);
  return `id=${connectionId} addr=10.1.0.1:40000 laddr=${host}:${port} fd=8 name= db=0 resp=3\n`;
}

export const hostOf = (name: string): string => addressOf(name).host;

/** Gives each server its own address. The name of a replacement server has a suffix, as in `m0s1`. */
function addressOf(name: string): { readonly host: string; readonly port: number } {
  const [number, successor = 0] = name.slice(1).split('s').map(Number);
  return { host: `10.0.${successor}.${number}`, port: 6379 + successor };
}
