import { ReplyError } from '../resp';
import { PATIENT_MS, until } from '../until';
import type { ClusterNode } from './ClusterNode';
import type { RedisCluster } from './RedisCluster';

const MIGRATE_MS = 5_000;

/**
 * Migrates a slot key by key, as `redis-cli --cluster reshard` does.
 *
 * @param halfWay called with the source node when half of the keys have moved
 */
export async function moveSlot(
  cluster: RedisCluster,
  slot: number,
  to: ClusterNode,
  halfWay: (from: ClusterNode) => Promise<void> = async () => {},
): Promise<void> {
  const from = await cluster.ownerOf(slot);
  await to.command('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from.id);
  await from.command('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to.id);
  const count = Number(await from.command('CLUSTER', 'COUNTKEYSINSLOT', slot));
  await moveKeys(slot, from, to, Math.ceil(count / 2));
  await halfWay(from);
  await until(async () => (await moveKeys(slot, from, to, 100)) === 0, 'all keys have moved', PATIENT_MS);
  // Tell the new owner first, so that an interruption cannot leave the slot without an owner.
  for (const node of new Set([to, from, ...cluster.connected])) {
    // A replica learns it from its primary.
    if (await isPrimary(node)) await node.command('CLUSTER', 'SETSLOT', slot, 'NODE', to.id);
  }
}

/**
 * Migrates a slot atomically, as Redis 8.4 and Valkey 9 can.
 *
 * @returns false, without changing anything, if the server does not support that
 */
export async function moveSlotAtOnce(cluster: RedisCluster, slot: number, to: ClusterNode): Promise<boolean> {
  const from = await cluster.ownerOf(slot);
  const started =
    (await isSupported(to.command('CLUSTER', 'MIGRATION', 'IMPORT', slot, slot))) ||
    (await isSupported(from.command('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', to.id)));
  if (started) await until(async () => (await cluster.ownerOf(slot)) === to, 'the slot has moved', PATIENT_MS);
  return started;
}

/** @returns the number of keys that were moved */
async function moveKeys(slot: number, from: ClusterNode, to: ClusterNode, maxKeys: number): Promise<number> {
  const keys = (await from.command('CLUSTER', 'GETKEYSINSLOT', slot, maxKeys)) as string[];
  const target = [to.server.host, to.port, '', 0, MIGRATE_MS, 'REPLACE', 'KEYS'];
  if (keys.length > 0) await from.command('MIGRATE', ...target, ...keys);
  return keys.length;
}

async function isPrimary(node: ClusterNode): Promise<boolean> {
  return String(await node.command('INFO', 'replication')).includes('role:master');
}

/** Awaits a command, and returns false if the server does not know it. Other errors are thrown. */
async function isSupported(command: Promise<unknown>): Promise<boolean> {
  try {
    await command;
    return true;
  } catch (error) {
    if (error instanceof ReplyError && /unknown subcommand/i.test(error.message)) return false;
    throw error;
  }
}
