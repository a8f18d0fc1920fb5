/**
 * Closes an HTTP server without cutting off a response. It waits for responses and not for connections, because a
 * WebSocket, or a connection that has sent no request, may never end.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Server as NetServer, type Socket } from 'node:net';
import { InFlight } from '../../runtime/InFlight';
import { settlesWithin, sleep } from '../../runtime/sleep';
import { waitUntilWritten } from './waitUntilWritten';

/**
 * How long idle connections stay open after the last response. A busy client may just be sending its next request, and
 * after a reset it could not tell whether that has run.
 */
const LINGER_MS = 250;

/** How long a WebSocket stays open for an answer that has not reached its socket yet, as while it is compressed. */
const ANSWER_MS = 250;

/** How long a destroyed socket gets to emit `close`. One that had closed before it was tracked never does. */
const CLOSE_EVENT_MS = 100;

type WriteHead = (this: ServerResponse, ...args: unknown[]) => ServerResponse;

export class ServerCloser {
  #isClosing = false;
  readonly #sockets = new Set<Socket>();
  readonly #openSockets = new InFlight();
  /** The latest unfinished response of each connection. Pipelined responses are sent in order, so it ends last. */
  readonly #responses = new Map<Socket, ServerResponse>();
  readonly #busySockets = new InFlight();

  constructor(private readonly server: Server) {
    // With TLS, the application reads and writes the socket of the second event.
    for (const event of ['connection', 'secureConnection'])
      server.on(event, (socket: Socket) => this.#trackSocket(socket));
    const onRequest = ({ socket }: IncomingMessage, response: ServerResponse): void =>
      this.#trackResponse(socket, response);
    // The application's listener may send the headers at once, so this one has to come first.
    server.prependListener('request', onRequest);
    // A server that handles `Expect: 100-continue` itself, as that of Pip.Services does, emits no `request` for such an
    // upload. On any other server, a listener would keep Node.js from answering it.
    if (server.listenerCount('checkContinue') > 0) server.prependListener('checkContinue', onRequest);
  }

  /** Stops listening, waits for the responses, and closes the idle connections. */
  async finishResponses(): Promise<void> {
    this.#isClosing = true;
    this.#responses.forEach(endKeepAlive);
    if (this.server.listening) this.#stopListening();
    else this.server.once('listening', () => this.#stopListening());
    do {
      await this.#busySockets.waitUntilIdle();
      await settlesWithin(this.#openSockets.waitUntilIdle(), LINGER_MS);
    } while (this.#busySockets.count > 0);
    this.server.closeIdleConnections();
  }

  /** Waits for the answers that holders have just sent on WebSockets. */
  async waitForAnswers(): Promise<void> {
    await settlesWithin(this.#openSockets.waitUntilIdle(), ANSWER_MS);
    await waitUntilWritten([...this.#sockets]);
  }

  /**
   * Finishes the requests that have arrived late, and ignores all further input. The work of a further message would
   * fail once the lock has closed, and an unhandled rejection would skip `cleanUp`. Pausing a socket is not enough,
   * because a WebSocket library reads what is left in it when it closes.
   */
  async discardInput(): Promise<void> {
    await this.#busySockets.waitUntilIdle();
    // The new listener also takes the socket away from the HTTP parser, which otherwise reads it directly.
    for (const socket of this.#sockets) socket.removeAllListeners('data').on('data', () => {});
  }

  /**
   * Closes the remaining connections. A WebSocket has stayed open for the answers of the holders, but would now block
   * the `close` of a framework.
   */
  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Waits until the `close` listeners of the disconnected sockets have run. */
  async waitForCloseListeners(): Promise<void> {
    await settlesWithin(this.#openSockets.waitUntilIdle(), CLOSE_EVENT_MS);
    // A WebSocket library emits its own `close` some ticks later, which Deno runs only after the next port message.
    await sleep(1);
  }

  /**
   * The server's own `close` also closes the idle connections, and takes one for idle while an ended response is still
   * being sent.
   */
  #stopListening(): void {
    NetServer.prototype.close.call(this.server);
  }

  #trackSocket(socket: Socket): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    this.#openSockets.begin();
    socket.once('close', () => {
      this.#forgetResponse(socket);
      this.#sockets.delete(socket);
      this.#openSockets.end();
    });
  }

  #trackResponse(socket: Socket, response: ServerResponse): void {
    // The connection may be older than this object.
    this.#trackSocket(socket);
    if (!this.#responses.has(socket)) this.#busySockets.begin();
    this.#responses.set(socket, response);
    response.once('close', () => {
      if (this.#responses.get(socket) === response) this.#forgetResponse(socket);
    });
    if (this.#isClosing) endKeepAlive(response);
  }

  #forgetResponse(socket: Socket): void {
    if (this.#responses.delete(socket)) this.#busySockets.end();
  }
}

/**
 * A keep-alive connection would bring one request after another. Event streams and proxies set `Connection: keep-alive`
 * themselves, and Node.js lets that header override `shouldKeepAlive`. So the header is replaced in `writeHead`, which
 * also sends implicit headers. After an earlier `setHeader`, that method would reject a list of pairs.
 */
function endKeepAlive(response: ServerResponse): void {
  if (response.headersSent) return;
  const ownMethod = Object.getOwnPropertyDescriptor(response, 'writeHead')?.value as WriteHead | undefined;
  response.writeHead = (status: number, reason?: unknown, headers?: unknown): ServerResponse => {
    const rest = typeof reason === 'string' ? [reason, withClose(headers)] : [withClose(headers ?? reason)];
    // Express replaces the prototype after this, with one on which the application may have overridden the method.
    const prototype = Object.getPrototypeOf(response) as { writeHead: WriteHead };
    return (ownMethod ?? prototype.writeHead).call(response, status, ...rest);
  };
}

/** Returns the headers in their own form: an object, a list of pairs, or a flat list of names and values. */
function withClose(headers: unknown): object {
  const isOther = ([name]: readonly unknown[]): boolean => !/^connection$/i.test(String(name));
  const replace = (pairs: readonly unknown[][]): unknown[][] => [...pairs.filter(isOther), ['connection', 'close']];
  if (!Array.isArray(headers) || headers.length === 0)
    return Object.fromEntries(replace(Object.entries(headers ?? {}))) as object;
  if (Array.isArray(headers[0])) return replace(headers as unknown[][]);
  return replace(headers.flatMap((_, index) => (index % 2 === 0 ? [headers.slice(index, index + 2)] : []))).flat();
}
