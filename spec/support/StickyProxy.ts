import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { ProxyServer } from './ProxyServer';
import { encodeCommand } from './resp';

/** The end of the reply to the PING that follows HELLO on a moved connection. */
const PONG = '+PONG\r\n';

/**
 * A proxy that keeps its clients connected while it moves them to another server, as some hosted services do in a
 * failover.
 */
export class StickyProxy extends ProxyServer {
  /** Changes the bytes that the server sends before the client gets them. */
  rewrite = (chunk: Buffer): Buffer => chunk;
  /** The connection to the server, for each client. */
  readonly #upstreams = new Map<Socket, Socket>();

  private constructor(private targetPort: number) {
    super();
  }

  static start(targetPort: number): Promise<StickyProxy> {
    return new StickyProxy(targetPort).listen();
  }

  /** Moves all clients to another server. Commands that the previous server has not answered yet get no reply. */
  async moveTo(targetPort: number): Promise<void> {
    this.targetPort = targetPort;
    for (const client of [...this.#upstreams.keys()]) {
      const upstream = this.#connect();
      // The client has negotiated RESP3 with the previous server, and must not see the replies to this handshake.
      upstream.write(Buffer.concat([encodeCommand(['HELLO', 3]), encodeCommand(['PING'])]));
      for (let received = ''; !received.endsWith(PONG);) received += String(await once(upstream, 'data'));
      this.#upstreams.get(client)?.removeAllListeners('close').destroy();
      this.#link(client, upstream);
    }
  }

  protected serve(client: Socket): void {
    this.#link(client, this.#connect());
    this.track(client);
    client.on('data', (chunk) => this.#upstreams.get(client)?.write(chunk));
    client.on('close', () => {
      this.#upstreams.get(client)?.destroy();
      this.#upstreams.delete(client);
    });
  }

  #connect(): Socket {
    return connect({ host: '127.0.0.1', port: this.targetPort, noDelay: true }).on('error', () => {});
  }

  #link(client: Socket, upstream: Socket): void {
    this.#upstreams.set(client, upstream);
    upstream.on('data', (chunk: Buffer) => client.write(this.rewrite(chunk)));
    upstream.on('close', () => client.destroy());
  }
}
