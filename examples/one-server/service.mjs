import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { campaign, isLockError, oncePer, RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';

const lock = new RedisLock(JSON.parse(readFileSync('locks.json', 'utf8')));
const server = createServer(handle).listen(process.env.PORT ?? 8080);
const stopping = shutDownOnSignal(lock, { stop: [server], deadline: 25_000 });

const HOUR = 3_600_000;
const SHORT = { timeout: 5_000, maxHold: 15_000 }; // their sum stays below the deadline
const LONG = { timeout: 5_000, maxHold: HOUR, signal: stopping }; // this signal cancels only the wait

// Replace this with your own work, which must stop when the signal aborts.
const work = (name, signal) => sleep(100, null, { signal }).then(() => console.log('done', name));

async function handle({ url }, response) {
  let hasStarted = false; // a lock inside the work throws the same codes
  const start = ({ signal }) => {
    hasStarted = true;
    return work(url, signal);
  };
  try {
    if (/^\/orders\/\d+$/.test(url)) await lock.mutex(url.slice(1), SHORT).withLock(start);
    else if (url === '/partner') await lock.semaphore('partner', 3, SHORT).withLock(start);
    else if (url === '/import') await runImport(start);
    else response.statusCode = 404;
  } catch (error) {
    const isRefused = !hasStarted && isLockError(error, 'LOCK_TIMEOUT', 'NO_QUORUM');
    if (!isRefused) console.error(error);
    response.statusCode = isRefused ? 503 : 500;
  }
  response.end();
}

async function runImport(start) {
  const lease = await lock.mutex('import', LONG).acquire(); // renewed, unless the options name a ttl
  try {
    await start({ signal: AbortSignal.any([lease.signal, stopping]) }); // long work also stops at a shutdown
    lease.signal.throwIfAborted(); // release does not throw for a lost lock
  } finally {
    await lease.release();
  }
}

function scheduleReport() {
  const delay = 24 * HOUR - ((Date.now() - 3 * HOUR) % (24 * HOUR)); // until 03:00 UTC
  const report = ({ signal }) => work('report', AbortSignal.any([signal, stopping]));
  setTimeout(() => {
    oncePer(lock.mutex('report', LONG), 12 * HOUR, report).catch(console.error); // half of the 24 h between runs
    scheduleReport();
  }, delay);
}

async function lead({ signal }) {
  while (!signal.aborted) {
    await work('round', signal).catch((error) => signal.aborted || console.error(error)); // or the campaign would end
    await sleep(1_000, null, { signal });
  }
}

scheduleReport();

// Do not await this, because it resolves only at the shutdown.
campaign(lock.mutex('leader'), lead).catch((error) => {
  console.error(error);
  process.exitCode = 1;
  process.emit('SIGTERM'); // starts the shutdown
});
