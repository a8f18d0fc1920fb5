/** Redirects a worker's connections through its own fault-injecting proxies. */
import net, { type TcpNetConnectOpts } from 'node:net';

/** Maps the port of each master on 127.0.0.1 to the port of the proxy in front of it. */
export type Routes = Readonly<Record<number, number>>;

/**
 * Patches `net.connect`, so that every worker can be configured with the same addresses. If workers were given the
 * addresses of their proxies, each would have a different membership.
 */
export function installRoutes(routes: Routes): void {
  const { connect } = net;
  const connectOver = (options: TcpNetConnectOpts): net.Socket =>
    connect({ ...options, port: routes[options.port] ?? options.port });
  Object.assign(net, { connect: connectOver });
}
