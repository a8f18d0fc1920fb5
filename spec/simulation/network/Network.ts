import net from 'node:net';
import type { Environment } from '../environment/Environment';
import type { SimulatedProcess } from '../environment/SimulatedProcess';
import type { Servers } from '../server/Servers';
import type { SimulatedServer } from '../server/SimulatedServer';
import { Link } from './Link';
import { SimulatedSocket } from './SimulatedSocket';

/** The links between all processes and servers, and their open sockets. */
export class Network {
  readonly #links = new Map<SimulatedProcess, Map<SimulatedServer, Link>>();
  readonly #sockets = new Map<Link, Set<SimulatedSocket>>();

  constructor(
    private readonly environment: Environment,
    private readonly servers: Servers,
    private readonly latencyMs: (process: SimulatedProcess, server: SimulatedServer) => number,
    private readonly jitter = 0.5,
  ) {}

  link(process: SimulatedProcess, server: SimulatedServer): Link {
    let links = this.#links.get(process);
    if (links === undefined) this.#links.set(process, (links = new Map<SimulatedServer, Link>()));
    let link = links.get(server);
    if (link === undefined) {
      link = new Link(this.environment, process, server, this.latencyMs(process, server), this.jitter);
      links.set(server, link);
    }
    return link;
  }

  /** Connects the running process to a server. */
  connect(host: string): SimulatedSocket {
    const { running } = this.environment;
    if (running === null) throw new Error(`no simulated process connects to ${host}`);
    const link = this.link(running, this.servers.named(host));
    const socket = new SimulatedSocket(this.environment, link);
    const sockets = this.#sockets.get(link);
    if (sockets === undefined) this.#sockets.set(link, new Set([socket]));
    else sockets.add(socket);
    socket.once('close', () => this.#sockets.get(link)?.delete(socket));
    return socket;
  }

  isConnected(process: SimulatedProcess, server: SimulatedServer): boolean {
    const link = this.#links.get(process)?.get(server);
    return link !== undefined && (this.#sockets.get(link)?.size ?? 0) > 0;
  }

  /** Resets all connections of a process to a server. */
  reset(process: SimulatedProcess, server: SimulatedServer): void {
    const link = this.link(process, server);
    link.resetMs = this.environment.nowMs;
    for (const socket of this.#sockets.get(link) ?? []) socket.reset();
  }

  /** Ends all cuts. */
  repair(): void {
    for (const links of this.#links.values()) for (const link of links.values()) link.repair();
  }
}

let current: Network | null = null;

/** Sets the network of all new sockets; null after a simulation. */
export function useNetwork(network: Network | null): void {
  current = network;
}

/** Replaces `net.connect`, so that the library connects to simulated servers. */
export function replaceSockets(): void {
  const connect = ({ host = '' }: net.TcpNetConnectOpts): SimulatedSocket => {
    if (current === null) throw new Error('no simulation is running');
    return current.connect(host);
  };
  // The library calls `connect`, and the `ioredis` clients that an application gives to the drop-in class call its alias.
  Object.assign(net, { connect, createConnection: connect });
}
