import type { RedisServer } from './RedisServer';
import { PATIENT_MS, until } from './until';

/**
 * Makes a server the replica of a master, and resolves once writes reach it. Waiting for the link is not enough: after
 * a diskless transfer, the master may send nothing for another second.
 */
export async function replicate(master: RedisServer, replica: RedisServer): Promise<void> {
  await replica.command('REPLICAOF', '127.0.0.1', master.port);
  const infoOf = async (server: RedisServer, field: string): Promise<string | undefined> =>
    new RegExp(`^${field}:(\\w+)`, 'm').exec(String(await server.command('INFO', 'replication')))?.[1];
  await until(
    async () => (await infoOf(replica, 'master_link_status')) === 'up',
    'the replica follows its master',
    PATIENT_MS,
  );
  // PUBLISH is replicated like a write, but leaves no key behind.
  await master.command('PUBLISH', 'replicate', '');
  const sent = Number(await infoOf(master, 'master_repl_offset'));
  await until(
    async () => Number(await infoOf(replica, 'slave_repl_offset')) >= sent,
    'the replica receives writes',
    PATIENT_MS,
  );
}
