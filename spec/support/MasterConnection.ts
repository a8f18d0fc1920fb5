import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { encodeCommand, parseReply, ReplyError } from './resp';

/** The address of a master, and its login if it has one. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
}

interface Call {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

/**
 * A minimal connection to one master. It never reconnects, queues or retries, so a spec sees every reply and every
 * error.
 */
export class MasterConnection {
  private readonly socket: Socket;
  private readonly calls: Call[] = [];
  private bytes = Buffer.alloc(0);

  /** Starts connecting. Commands may be sent right away, and are rejected if the connection fails. */
  constructor(endpoint: Endpoint) {
    this.socket = connect({ host: endpoint.host, port: endpoint.port, noDelay: true });
    this.socket.on('data', (chunk: Buffer) => this.read(chunk));
    this.socket.on('error', (error) => this.failCalls(error));
    this.socket.on('close', () => this.failCalls(new Error('the connection was closed')));
    const { username, password } = endpoint;
    const user = username === undefined ? [] : [username];
    // A wrong password surfaces as an error in the reply to the next command.
    if (password !== undefined) this.call('AUTH', ...user, password).catch(() => undefined);
  }

  /** Resolves when the connection is open, or rejects with the error of the socket. */
  static async open(endpoint: Endpoint): Promise<MasterConnection> {
    const connection = new MasterConnection(endpoint);
    await once(connection.socket, 'connect');
    return connection;
  }

  /** Whether either side has closed the connection. */
  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /** Sends one command. Rejects with a {@link ReplyError}, or with the error of the connection. */
  call(...args: readonly (string | number)[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.socket.destroyed) return reject(new Error('the connection was closed'));
      this.calls.push({ resolve, reject });
      this.socket.write(encodeCommand(args));
    });
  }

  /** Closes the connection at once, and rejects the calls in flight. */
  close(): void {
    this.socket.destroy();
  }

  private read(chunk: Buffer): void {
    this.bytes = Buffer.concat([this.bytes, chunk]);
    for (let reply = parseReply(this.bytes); reply; reply = parseReply(this.bytes)) {
      this.bytes = this.bytes.subarray(reply.end);
      const call = this.calls.shift();
      if (reply.value instanceof ReplyError) call?.reject(reply.value);
      else call?.resolve(reply.value);
    }
  }

  private failCalls(error: Error): void {
    for (const call of this.calls.splice(0)) call.reject(error);
  }
}

/**
 * Sends one command on a new connection.
 *
 * @param withinMs the time limit for connecting and replying together
 * @throws Error with the code `ETIMEDOUT` after that time, or as {@link MasterConnection.call} does
 */
export async function sendCommand(
  endpoint: Endpoint,
  args: readonly (string | number)[],
  withinMs = 60_000,
): Promise<unknown> {
  const connection = new MasterConnection(endpoint);
  let timer: NodeJS.Timeout | undefined;
  const deadline = new Promise<never>((_resolve, reject) => {
    const late = (): Error => new Error(`no answer to ${args[0]} within ${withinMs} ms`);
    timer = setTimeout(() => reject(Object.assign(late(), { code: 'ETIMEDOUT' })), withinMs);
  });
  try {
    return await Promise.race([connection.call(...args), deadline]);
  } finally {
    clearTimeout(timer);
    connection.close();
  }
}
