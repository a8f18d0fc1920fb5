import type { RedisServer } from '../support/RedisServer';
import { describeReconnection } from './reconnections';
import { MASTER_COUNTS } from './table';

const killClients = (master: RedisServer): Promise<unknown> => master.command('CLIENT', 'KILL', 'USER', 'default');
const flushScripts = (master: RedisServer): Promise<unknown> => master.command('SCRIPT', 'FLUSH');

for (const [count, masters] of MASTER_COUNTS) {
  describeReconnection(`CLIENT KILL on ${masters}`, count, killClients);
  describeReconnection(`SCRIPT FLUSH on ${masters}`, count, flushScripts);
}
