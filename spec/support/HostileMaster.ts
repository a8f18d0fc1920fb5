import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { parseReply, replyEnd } from './resp';

/** Chooses the reply to a command: bytes to send, `close` to disconnect, or null for the genuine reply. */
export type ReplyScript = (command: string, index: number) => Buffer | 'close' | null;

/**
 * A server whose replies the spec controls. It can also forward commands to a real master, and replace only some of the
 * replies.
 */
export class HostileMaster {
  readonly host = '127.0.0.1';
  replyScript: ReplyScript;
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;
  #count = 0;

  private constructor(
    replyScript: ReplyScript,
    private readonly upstreamPort: number | null,
  ) {
    this.replyScript = replyScript;
    this.#server = createServer({ noDelay: true }, (client) => this.#serve(client));
  }

  /** @param upstreamPort the port of the real master. Without one, the default reply to every command is OK. */
  static async start(replyScript: ReplyScript, upstreamPort: number | null = null): Promise<HostileMaster> {
    const master = new HostileMaster(replyScript, upstreamPort);
    await new Promise<void>((resolve) => master.#server.listen(0, master.host, resolve));
    return master;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #serve(client: Socket): void {
    this.#track(client);
    const pending: string[] = [];
    const respond = (name: string, genuine: Buffer): void => {
      const replacement = this.replyScript(name, this.#count++);
      if (replacement === 'close') client.destroy();
      else client.write(replacement ?? genuine);
    };
    const upstream =
      this.upstreamPort === null ? null : this.#connectUpstream(this.upstreamPort, client, pending, respond);
    let unread = Buffer.alloc(0);
    client.on('data', (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      for (let command = parseReply(unread); command !== null; command = parseReply(unread)) {
        const bytes = unread.subarray(0, command.end);
        unread = unread.subarray(command.end);
        const name = String((command.value as readonly unknown[])[0]).toUpperCase();
        pending.push(name);
        if (upstream === null) respond(name, Buffer.from('+OK\r\n'));
        else upstream.write(bytes);
      }
    });
  }

  #connectUpstream(
    port: number,
    client: Socket,
    pending: string[],
    respond: (name: string, genuine: Buffer) => void,
  ): Socket {
    const upstream = connect({ host: this.host, port, noDelay: true });
    this.#track(upstream);
    client.on('close', () => upstream.destroy());
    upstream.on('close', () => client.destroy());
    let unread = Buffer.alloc(0);
    upstream.on('data', (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      for (let end = replyEnd(unread, 0); end !== null; end = replyEnd(unread, 0)) {
        const reply = unread.subarray(0, end);
        unread = unread.subarray(end);
        // A push message is not a reply, except as the reply to SUBSCRIBE. It is passed on unchanged.
        if (reply[0] !== 0x3e) respond(pending.shift() ?? '', reply);
        else {
          if (/^>3\r\n\$\d+\r\n(?:un)?subscribe/.test(reply.toString('latin1'))) pending.shift();
          client.write(reply);
        }
      }
    });
    return upstream;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => this.#sockets.delete(socket));
  }
}
