/**
 * Opens the sockets for ioredis, in place of its own connector. This lets the library look up the master's address and
 * reload credentials before each connection, share DNS lookups and a read buffer, and report how far a failed
 * connection got.
 */

import { connect, isIP, Socket, type LookupFunction, type NetConnectOpts } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { AbstractConnector, type RedisOptions } from 'ioredis';
import type { HostAndPort } from '../../config/MasterEndpoint';
import { sharedLookup } from './dnsLookup';
import type { SocketPhase } from './socketErrors';

/**
 * Runs before each connection. Resolves to the server's current address, or to null if the options contain it. A
 * rejection counts as a failed connection.
 */
export type BeforeConnect = () => Promise<HostAndPort | null>;

/** ioredis passes its options on to the connector, including these that it does not know. */
interface SocketOptions extends RedisOptions {
  readonly prepare?: BeforeConnect;
  /** Whether the process may exit while the socket is open. */
  readonly isUnref?: boolean;
  /** An injected client's replacement for `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
}

/**
 * All sockets without TLS read into this buffer. By default, Node allocates 64 KiB for each read, although a typical
 * reply has about ten bytes. That was measured to cost 10 to 16% more CPU time per lock. Sharing is safe because
 * each read callback copies its bytes before the next read.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(64 * 1024);

/** The phase of each socket whose TCP connection has been established. */
const phases = new WeakMap<object, SocketPhase>();

/** For each socket, a function that opens another one to the same server. */
const socketFactories = new WeakMap<object, () => Socket>();

/** Opens a second socket to the server of a socket that the connector has opened. */
export function openSocketLike(socket: object): Socket | undefined {
  return socketFactories.get(socket)?.();
}

/** Returns what a socket is waiting for; null if it has not reached the server, or the server has responded. */
export function socketPhase(socket: { readonly bytesRead?: number } | undefined): SocketPhase | null {
  if (socket === undefined) return null;
  const phase = phases.get(socket) ?? null;
  const hasResponded = phase === 'unanswered' && (socket.bytesRead ?? 0) > 0;
  return hasResponded ? null : phase;
}

/** @internal Its type belongs to ioredis, and must not be in the declarations of this package. */
export class SocketConnector extends AbstractConnector {
  readonly #options: SocketOptions;

  constructor(options: unknown) {
    super(0);
    this.#options = options as SocketOptions;
  }

  /** Never rejects, because ioredis would stop reconnecting. A failure is returned as a destroyed socket. */
  override async connect(): Promise<Socket> {
    this.connecting = true;
    delete this.firstError;
    let socket: Socket;
    try {
      const address = (await this.#options.prepare?.()) ?? null;
      // `disconnect` was called in the meantime.
      if (!this.connecting) return this.#destroyedSocket();
      const openSocket = socketFactory(this.#options, address);
      socket = openSocket();
      socketFactories.set(socket, openSocket);
    } catch (error) {
      return this.#destroyedSocket(error as Error);
    }

    // An error without a listener would crash the process. One can occur before ioredis starts listening, and a second
    // one after it has stopped, such as a TLS alert that follows a rejected certificate.
    socket.on('error', (error) => (this.firstError ??= error));
    const { path, tls, isUnref } = this.#options;
    if (path === undefined) {
      socket.once('connect', () => phases.set(socket, tls === undefined ? 'unanswered' : 'tls-handshake'));
      socket.once('secureConnect', () => phases.delete(socket));
    }
    if (isUnref === true) socket.unref();
    this.stream = socket;
    return socket;
  }

  /** The base class starts a timer even for a socket that is already closed. That timer would outlive the lock. */
  override disconnect(): void {
    if (this.stream === undefined || this.stream.destroyed) this.connecting = false;
    else super.disconnect();
  }

  /** Given a destroyed socket, ioredis emits `firstError` and schedules the next attempt. */
  #destroyedSocket(reason?: Error): Socket {
    if (reason !== undefined) this.firstError = reason;
    const socket = new Socket().destroy();
    this.stream = socket;
    return socket;
  }
}

/** @param located overrides the host and port in the options */
function socketFactory(
  { host, port, path, family, tls, lookup = sharedLookup }: SocketOptions,
  located: HostAndPort | null,
): () => Socket {
  const address = { host, port: port as number, ...located, family };
  const target: NetConnectOpts = path === undefined ? { ...address, lookup } : { path };
  if (tls === undefined) return () => connectPlain(target);
  return () => connectTls({ ...target, servername: serverNameOf(address.host), ...(tls as object) });
}

/**
 * Returns the name for Server Name Indication. Node sends none by default, but hosted services that share a port need
 * it to route the connection. SNI allows neither an IP address nor a trailing dot.
 */
function serverNameOf(host = ''): string | undefined {
  return isIP(host) === 0 ? host.replace(/\.$/, '') : undefined;
}

function connectPlain(target: NetConnectOpts): Socket {
  // With `onread`, Node no longer emits the 'data' events that ioredis listens for.
  const callback = (length: number): boolean => {
    // Copy the bytes, because the parser keeps an incomplete reply until the rest arrives.
    socket.emit('data', Buffer.from(READ_BUFFER.subarray(0, length)));
    return true;
  };
  const socket = connect({ ...target, onread: { buffer: READ_BUFFER, callback } });
  return socket;
}
