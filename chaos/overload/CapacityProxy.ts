/**
 * A proxy that gives a real master a limited capacity. The commands of all clients wait in one queue, and are forwarded
 * at a fixed rate. Unlike a CPU limit, this needs no privileges, and gives the same capacity on every machine.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { Endpoint } from '../../spec/support/MasterConnection';
import { parseReply } from '../../spec/support/resp';
import type { CommandQueue } from './CommandQueue';

export class CapacityProxy {
  readonly host = '127.0.0.1';
  readonly #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();

  private constructor(
    private readonly target: Endpoint,
    readonly queue: CommandQueue,
  ) {}

  static async start(target: Endpoint, queue: CommandQueue): Promise<CapacityProxy> {
    const proxy = new CapacityProxy(target, queue);
    await once(proxy.#server.listen(0, proxy.host), 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server.close(), 'close');
  }

  #accept(client: Socket): void {
    const master = connect({ host: this.target.host, port: this.target.port, noDelay: true });
    for (const socket of [client, master]) {
      this.#sockets.add(socket);
      // Every error is followed by 'close'.
      socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
    }
    master.on('data', (bytes: Buffer) => client.writable && client.write(bytes));
    master.on('close', () => client.end());

    let unparsed: Buffer = Buffer.alloc(0);
    client.on('data', (bytes: Buffer) => (unparsed = this.#enqueue(Buffer.concat([unparsed, bytes]), master)));
    // Redis runs what it has received even if the client has given up. That wasted work is what sustains an overload.
    client.on('close', () => this.queue.push(() => master.end()));
  }

  /** Queues the complete commands in `bytes`, and returns the rest. A command has the format of an array reply. */
  #enqueue(bytes: Buffer, master: Socket): Buffer {
    let rest = bytes;
    for (let parsed = parseReply(rest); parsed !== null; parsed = parseReply(rest)) {
      const command = rest.subarray(0, parsed.end);
      this.queue.push(() => master.write(command));
      rest = rest.subarray(parsed.end);
    }
    return rest;
  }
}
