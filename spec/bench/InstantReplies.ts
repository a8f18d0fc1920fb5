/**
 * Answers the scripts of this process without the network. Real replies arrive in batches of varying size, which would
 * make the counts differ from run to run.
 */
import net from 'node:net';
import { forEachScript } from '../support/scriptCalls';

/** Create it before the library connects. */
export class InstantReplies {
  sentBytes = 0;
  readonly #connections: { readonly socket: net.Socket; replies: string }[] = [];
  readonly #immediates: (() => void)[] = [];
  /** Both libraries take the number of keys for the success of an acquire or a release. */
  readonly #success: string;

  constructor(keyCount: number) {
    this.#success = `:${keyCount}\r\n`;
    const { connect } = net;
    const connectAndRecord = (options: net.NetConnectOpts): net.Socket => {
      const socket = connect(options);
      this.#connections.push({ socket, replies: '' });
      return socket;
    };
    Object.assign(net, { connect: connectAndRecord, createConnection: connectAndRecord });
  }

  /** From now on, nothing reaches the servers, and {@link answerAll} decides when a turn of the event loop ends. */
  takeOver(): void {
    Object.assign(globalThis, { setImmediate: (callback: () => void) => this.#immediates.push(callback) });
    for (const connection of this.#connections) {
      connection.socket.write = (text: string): boolean => {
        this.sentBytes += Buffer.byteLength(text);
        forEachScript(text, (count) => {
          connection.replies += count === 1 ? this.#success : `*${count}\r\n${this.#success.repeat(count)}`;
        });
        return true;
      };
    }
  }

  /** Answers until no more scripts are sent. The event loop gets no turn meanwhile, so no timer adds its own work. */
  answerAll(onIdle: () => void): void {
    afterTick(() => {
      for (const callback of this.#immediates.splice(0)) callback();
      const waiting = this.#connections.filter(({ replies }) => replies !== '');
      if (waiting.length === 0) return onIdle();
      for (const connection of waiting) {
        const replies = Buffer.from(connection.replies);
        connection.replies = '';
        connection.socket.emit('data', replies);
      }
      this.answerAll(onIdle);
    });
  }
}

/** The library may write a batch in the tick after its promise callbacks, so this waits for one tick longer. */
function afterTick(callback: () => void): void {
  queueMicrotask(() => process.nextTick(() => process.nextTick(callback)));
}
