/**
 * The benchmark's handle on an HTTP service that takes one lock for each request. Callers that a benchmark starts itself
 * share a tick, which the requests of a real service never do.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { Child } from '../support/Child';
import { QUIET } from '../support/typescript';
import { type Endpoint, endpointsOf } from './Endpoint';
import { LANES } from './measure';
import type { Competitor } from './messages';

const REQUEST = 'GET / HTTP/1.1\r\nHost: bench\r\n\r\n';

/** The CPU time of a request keeps falling for thousands of requests, while the JIT optimizes the code. */
const WARM_UP_REQUESTS = 30_000;

export interface ServiceSettings {
  readonly name: Competitor;
  readonly masters: readonly Endpoint[];
  /** The directory of another version of this library. */
  readonly version?: string;
}

export class ServiceProcess {
  private constructor(
    readonly name: Competitor,
    private readonly child: Child<'cpu'>,
    private readonly sockets: readonly Socket[],
  ) {}

  /** Starts the service, connects to it, and warms it up. */
  static async start(settings: ServiceSettings, warmUpRequests = WARM_UP_REQUESTS): Promise<ServiceProcess> {
    const argument = JSON.stringify({ ...settings, masters: endpointsOf(settings.masters) });
    // A service rests while the others warm up. V8 would shrink its heap after 30 s, which undoes its own warm-up.
    const execArgv = [QUIET, '--no-memory-reducer'];
    const child = new Child<'cpu'>(join(__dirname, 'serviceWorker.ts'), [argument], { execArgv });
    const port = await child.nextMessage<number>();
    const sockets = Array.from({ length: LANES }, () => connect({ host: '127.0.0.1', port, noDelay: true }));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    const service = new ServiceProcess(settings.name, child, sockets);
    await service.rate(warmUpRequests, LANES);
    return service;
  }

  /**
   * Requests per second, with up to `LANES` in flight. It uses bare sockets, because an HTTP client would need more CPU
   * time than the service.
   */
  async rate(requests: number, inFlight: number): Promise<number> {
    const startedMs = performance.now();
    let remaining = requests;
    const lane = (socket: Socket): Promise<void> =>
      new Promise((resolve, reject) => {
        const fail = (): void => reject(new Error(`the service with ${this.name} has ended`));
        // A response is one small write, so it arrives in one piece.
        const sendNext = (): void => {
          if ((remaining -= 1) >= 0) return void socket.write(REQUEST);
          socket.off('data', sendNext).off('error', fail).off('close', fail);
          resolve();
        };
        if (socket.destroyed) return fail();
        socket.on('data', sendNext).on('error', fail).on('close', fail);
        sendNext();
      });
    await Promise.all(this.sockets.slice(0, inFlight).map(lane));
    return requests / ((performance.now() - startedMs) / 1000);
  }

  /** The user and system time that the service's process has used so far, in microseconds. */
  async cpuMicros(): Promise<number> {
    const { user, system } = await this.child.request<NodeJS.CpuUsage>('cpu');
    return user + system;
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await this.child.disconnect();
  }
}

/** Gives a measurement a new service for each side, and stops them afterwards. */
export async function withServices(
  names: readonly Competitor[],
  masters: readonly Endpoint[],
  measure: (services: readonly ServiceProcess[]) => Promise<void>,
): Promise<void> {
  const services: ServiceProcess[] = [];
  try {
    for (const name of names) services.push(await ServiceProcess.start({ name, masters }));
    await measure(services);
  } finally {
    await Promise.all(services.map((service) => service.close()));
  }
}
