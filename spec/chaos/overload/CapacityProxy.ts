/**
 * A proxy that gives a real master a limited capacity. The commands of all clients wait in one queue, and are forwarded
 * at a fixed rate. Unlike a CPU limit, this needs no privileges, and gives the same capacity on every machine.
 */
import { connect, type Socket } from 'node:net';
import { ProxyServer } from '../../support/ProxyServer';
import type { Endpoint } from '../../support/MasterConnection';
import { parseReply } from '../../support/resp';
import type { CommandQueue } from './CommandQueue';

export class CapacityProxy extends ProxyServer {
  private constructor(
    private readonly target: Endpoint,
    readonly queue: CommandQueue,
  ) {
    super();
  }

  static start(target: Endpoint, queue: CommandQueue): Promise<CapacityProxy> {
    return new CapacityProxy(target, queue).listen();
  }

  protected serve(client: Socket): void {
    const master = connect({ host: this.target.host, port: this.target.port, noDelay: true });
    this.track(client, master);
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
