/** The process behind `ServiceProcess`. It serves HTTP on a free port, which it reports, and answers each message with its CPU time. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { redisSemaphore, redlockUsing, withLock, type Work } from './contenders';
import type { Contender } from './measure';
import type { ServiceSide } from './messages';
import type { ServiceSettings } from './ServiceProcess';

/** How long a request holds its lock, as for a query to a database. */
const WORK_MS = 2;

const { name, masters, version } = JSON.parse(process.argv[2] ?? '') as ServiceSettings;
const work: Work = async (signal) => {
  await new Promise((resolve) => setTimeout(resolve, WORK_MS));
  signal.throwIfAborted();
};

const CONTENDERS: Readonly<Record<ServiceSide, () => Promise<Contender>>> = {
  'this library': () => withLock(masters, version, {}, work),
  'redlock alone': () => redlockUsing(masters, work),
  'redlock auto-pipelined': () => redlockUsing(masters, work, { enableAutoPipelining: true }),
  'redis-semaphore': () => redisSemaphore(masters, work),
};

// A failure is left unhandled, so that it ends this process, and with it the benchmark.
void CONTENDERS[name]().then((contender) => {
  let requests = 0;
  // The connections are idle while the other sides are measured, and must stay open.
  const server = createServer({ keepAliveTimeout: 0, headersTimeout: 0, requestTimeout: 0 }, (_request, response) => {
    void contender.pair(`bench:${process.pid}:${(requests += 1)}`).then(() => response.end('ok'));
  });
  server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
});
process.on('message', () => process.send?.(process.cpuUsage()));
process.once('disconnect', () => process.exit());
