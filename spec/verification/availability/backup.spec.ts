import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RedisServer } from '../../support/RedisServer';
import { describeReconnection } from './reconnections';
import { redisCli } from '../../support/redisCli';
import { MASTER_COUNTS } from './table';

/** The first backup gives a server a new replication id, as a failover would. */
async function backUp(master: RedisServer): Promise<void> {
  const [, folder = ''] = (await master.command('CONFIG', 'GET', 'dir')) as string[];
  await promisify(execFile)(await redisCli(), ['-p', String(master.port), '--rdb', join(folder, 'backup.rdb')]);
}

for (const [count, masters] of MASTER_COUNTS) {
  describeReconnection(`A backup of ${masters} with redis-cli --rdb`, count, backUp);
}
