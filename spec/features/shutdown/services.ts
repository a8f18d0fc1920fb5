/**
 * The kinds of service that need no framework. Each function takes the program's call of `shutDownOnSignal`, so that the
 * manual's specs can pass the one that the manual shows.
 */
import { HOST, serverWith, type Work } from './programParts';

export const HTTP_SERVER = serverWith('response.end(await charge());');

export const httpService = (call: string): Work => ({ program: `${HTTP_SERVER} ${call}`, calls: 3, protocol: 'http' });

export const HTTP: Work = httpService('shutDownOnSignal(lock, { stop: [server] });');

/** Ticks before the signal do nothing, so that none is in flight at the signal. */
export const periodicJob = (call: string): Work => ({
  program: `
    const tick = () => oncePer(lock.mutex(KEY), 600_000, () => (console.log('called'), work())).catch(console.error);
    const timer = setInterval(() => stopping.aborted && console.log('error: a tick after the signal'), 10);
    const stopping = ${call}
    if (CALLS > 0) void tick();`,
  calls: 1,
});

/** @param campaign code that campaigns with the function `lead` for the lock `KEY` */
export const leader = (call: string, campaign: string): Work => ({
  program: `
    const lead = () => CALLS > 0 && (console.log('called'), work());
    ${call}
    ${campaign}`,
  calls: 1,
});

/** @param call the call of the primary, whose two workers are HTTP services */
export const clusterService = (call: string): Work => ({
  program: `
    if (cluster.isPrimary) {
      hasWorkers = true;
      ${call}
      const workers = [cluster.fork(), cluster.fork()];
      [[port]] = await Promise.all(workers.map((worker) => once(worker, 'message')));
      // A worker without a request may have exited by then.
      void finished.then(() => workers.forEach((worker) => worker.send('finish', () => {})));
    } else {
      ${HTTP.program}
    }`,
  calls: 3,
  protocol: 'http',
  processes: 3,
});

/** Has a client that never disconnects, in the service's own process. */
export const WEBSOCKET_SERVICE: Work = {
  ...HTTP,
  program: `
    import { WebSocket, WebSocketServer } from 'ws';
    ${HTTP.program}
    new WebSocketServer({ server });
    await once(new WebSocket('ws://' + ${HOST} + ':' + port + '/live').on('error', () => {}), 'open');`,
};
