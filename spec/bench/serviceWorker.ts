/** The process behind `ServiceProcess`. It serves HTTP on a free port, which it reports, and answers each message with its CPU time. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { serviceContender } from './serviceContender';
import type { ServiceSettings } from './ServiceProcess';

const settings = JSON.parse(process.argv[2] ?? '') as ServiceSettings;

// A failure is left unhandled, so that it ends this process, and with it the benchmark.
void serviceContender(settings).then((contender) => {
  let requests = 0;
  // The connections are idle while the other sides are measured, and must stay open.
  const server = createServer({ keepAliveTimeout: 0, headersTimeout: 0, requestTimeout: 0 }, (_request, response) => {
    void contender.pair(`bench:${process.pid}:${(requests += 1)}`).then(() => response.end('ok'));
  });
  server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
});
process.on('message', () => process.send?.(process.cpuUsage()));
process.once('disconnect', () => process.exit());
