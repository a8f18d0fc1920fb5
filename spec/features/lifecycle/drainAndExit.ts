/** Holds a lock beyond a drain, and exits as the manual's handlers do. The argument is the URI. */
import { RedisLock } from '../../../lib';

async function main(): Promise<void> {
  const lock = new RedisLock(process.argv[2], { node_timeout: 10_000, connect_timeout: 60_000 });
  await lock.mutex('report', { ttl: 60_000 }).acquire();
  await lock.close({ drain: 20 });
  process.exit();
}

void main();
