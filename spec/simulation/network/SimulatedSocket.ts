import { EventEmitter } from 'node:events';
import type { Environment, ScheduledEvent } from '../environment/Environment';
import type { Connection } from '../server/Connections';
import { Lane } from './Lane';
import type { Link } from './Link';

/** What `net.connect` returns in a simulated process. It implements only what ioredis and this library use. */
export class SimulatedSocket extends EventEmitter {
  connecting = true;
  writable = true;
  destroyed = false;
  bytesRead = 0;
  readonly #requests: Lane;
  readonly #replies: Lane;
  /** The server's side of the connection, or null before it is accepted and after it is closed. */
  #connection: Connection | null = null;
  #isCorked = false;
  #written = '';
  #limit: ScheduledEvent | null = null;

  constructor(
    private readonly environment: Environment,
    private readonly link: Link,
  ) {
    super();
    this.#requests = new Lane(environment, link, 'request');
    this.#replies = new Lane(environment, link, 'reply');
    link.process.onEnd(() => this.#disconnect());
    this.#requests.send(() => this.#connect());
  }

  write(data: string | Buffer): boolean {
    this.#written += data.toString();
    if (!this.#isCorked) this.#flush();
    return true;
  }

  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    this.#flush();
  }

  end(): void {
    if (!this.writable) return;
    this.writable = false;
    this.#flush();
    this.#disconnect();
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    this.connecting = false;
    this.writable = false;
    this.#disconnect();
    this.environment.scheduleFor(this.link.process, this.environment.nowMs, () => {
      if (error !== undefined) this.emit('error', error);
      this.emit('close');
    });
    return this;
  }

  setNoDelay(): void {}
  setKeepAlive(): void {}
  resume(): void {}
  ref(): void {}
  unref(): void {}

  /** The library uses this only as a connect timeout. 0 cancels it. */
  setTimeout(ms: number, onTimeout = (): void => {}): void {
    if (this.#limit !== null) this.#limit.isCancelled = true;
    this.#limit = ms > 0 ? this.environment.setTimeout(ms, onTimeout) : null;
  }

  /** Resets the connection. The process notices it at once. */
  reset(): void {
    this.destroy(systemError('ECONNRESET', 'read ECONNRESET'));
  }

  #flush(): void {
    const text = this.#written;
    this.#written = '';
    if (text === '' || this.destroyed) return;
    this.#requests.send(() => {
      if (this.#connection !== null) this.link.server.receive(this.#connection, text);
    });
  }

  /** Runs when the connection request reaches the server. */
  #connect(): void {
    const { server } = this.link;
    if (!server.isUp) {
      this.#replies.send(() => this.destroy(systemError('ECONNREFUSED', `connect ECONNREFUSED ${server.name}`)));
      return;
    }
    this.#connection = server.accept(
      (text) => this.#replies.send(() => this.#receive(text)),
      () => {
        this.#connection = null;
        this.#replies.send(() => this.destroy());
      },
    );
    this.#replies.send(() => {
      if (this.destroyed) return;
      this.connecting = false;
      this.emit('connect');
    });
  }

  #receive(text: string): void {
    if (this.destroyed) return;
    this.bytesRead += text.length;
    this.emit('data', Buffer.from(text));
  }

  /** Closes the server's side, after all earlier data has arrived. */
  #disconnect(): void {
    this.#requests.send(() => {
      if (this.#connection === null) return;
      this.link.server.disconnect(this.#connection);
      this.#connection = null;
    });
  }
}

function systemError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
