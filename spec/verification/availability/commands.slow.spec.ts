import type { RedisServer } from '../../support/RedisServer';
import { describeReconnection } from './reconnections';
import type { Setup } from './setups';
import { MASTER_COUNTS } from './table';

const killClients = (master: RedisServer, { login }: Setup): Promise<unknown> =>
  master.command('CLIENT', 'KILL', 'USER', login.username ?? 'default');
const flushScripts = (master: RedisServer): Promise<unknown> => master.command('SCRIPT', 'FLUSH');

for (const [count, masters] of MASTER_COUNTS) {
  describeReconnection(`CLIENT KILL on ${masters}`, count, killClients, { alsoWithAclFile: count > 1 });
  describeReconnection(`SCRIPT FLUSH on ${masters}`, count, flushScripts);
}
