import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type ServerOpts, type Socket } from 'node:net';

/** The base of the proxies. It listens on 127.0.0.1, and a subclass decides what happens to each connection. */
export abstract class ProxyServer {
  readonly host = '127.0.0.1';
  readonly #options: ServerOpts;
  readonly #sockets = new Set<Socket>();
  #server: Server | null = null;
  #port = 0;

  protected constructor(options: ServerOpts = {}) {
    this.#options = { noDelay: true, ...options };
  }

  get port(): number {
    return this.#port;
  }

  /** Refuses new connections, and keeps the open ones. */
  refuse(): void {
    this.#server?.close();
    this.#server = null;
  }

  /** Stops listening, and destroys the tracked sockets. A subclass must close any other connections itself. */
  async close(): Promise<void> {
    const closed = this.#server && once(this.#server, 'close');
    this.refuse();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  protected abstract serve(client: Socket): void;

  /** Starts listening, unless the proxy already does. By default, the system chooses the port. */
  protected async listen(port = 0): Promise<this> {
    if (this.#server) return this;
    const server = createServer(this.#options, (client) => this.serve(client));
    this.#server = server;
    try {
      await once(server.listen(port, this.host), 'listening');
    } catch (error) {
      this.#server = null;
      throw error;
    }
    this.#port = (server.address() as AddressInfo).port;
    return this;
  }

  /** Makes `close` destroy these sockets. Their errors are ignored, because a 'close' event follows every error. */
  protected track(...sockets: readonly Socket[]): void {
    for (const socket of sockets) {
      this.#sockets.add(socket);
      socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
    }
  }
}
