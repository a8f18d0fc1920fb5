/**
 * A service whose work outlasts the deadline of its shutdown. Its child process prints a line if it outlives the
 * service. The last abort listener tries what no listener must achieve: to release all locks, and to exit with 0.
 *
 * The arguments are the URIs of the masters. checkDeadline.ts sends the signal, and judges the outcome.
 */
import { spawn } from 'node:child_process';
import { RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';

const options = { ttl: 60_000, node_timeout: 1_000, connect_timeout: 20_000 };
const lock = new RedisLock(process.argv.slice(2), options);
shutDownOnSignal(lock, { deadline: 300 });

const take = (key) => lock.mutex(key, { timeout: 20_000 }).acquire();
const leases = [await take('deadline/export'), await take('deadline/silent')];
const { signal } = leases[0];

// The child reads from a pipe that closes with this process, so it ends even if it gets no signal. It then pauses,
// because Deno closes that pipe before it stops the child.
const script = 'echo working; read line; sleep 1; echo survived';
spawn('sh', ['-c', script], { signal, stdio: ['pipe', 'inherit', 'inherit'] }).on('error', () => {});
signal.addEventListener('abort', () => {
  for (const lease of leases) void lease.release();
  process.exit(0);
});
