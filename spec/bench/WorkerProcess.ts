/** The benchmark's handle on one worker process. The worker runs worker.ts, and exits when the benchmark does. */
import { join } from 'node:path';
import { Child } from '../support/Child';
import type { Order, Replies, Request, Response } from './messages';

const WORKER = join(__dirname, 'worker.ts');
/** Far longer than any order takes. It keeps a stuck worker from hanging the benchmark. */
const REPLY_TIMEOUT_MS = 60_000;

interface Call {
  resolve(reply: unknown): void;
  reject(error: Error): void;
}

export class WorkerProcess {
  readonly #child = new Child<Request>(WORKER);
  readonly #calls = new Map<number, Call>();
  #lastId = 0;

  constructor() {
    const fail = (): void => this.#failAll(new Error('a benchmark worker has exited'));
    this.#child.exited.then(fail, fail);
    this.#child.process.on('message', (response: Response) => this.#settle(response));
  }

  /** Sends an order. Rejects if the worker reports an error, exits, or does not reply in time. */
  order<K extends Order['kind']>(order: Extract<Order, { kind: K }>): Promise<Replies[K]> {
    const request: Request = { id: (this.#lastId += 1), order };
    const timer = setTimeout(() => {
      this.#calls
        .get(request.id)
        ?.reject(new Error(`a worker did not reply to ${order.kind} within ${REPLY_TIMEOUT_MS} ms`));
    }, REPLY_TIMEOUT_MS);
    const replied = new Promise<unknown>((resolve, reject) => {
      this.#calls.set(request.id, { resolve, reject });
      this.#child.send(request).catch(reject);
    });
    return replied.finally(() => {
      clearTimeout(timer);
      this.#calls.delete(request.id);
    }) as Promise<Replies[K]>;
  }

  /** Closes the IPC channel, which makes the worker exit. */
  stop(): Promise<void> {
    return this.#child.disconnect();
  }

  #settle(response: Response): void {
    const call = this.#calls.get(response.id);
    if (response.kind === 'done') call?.resolve(response.reply);
    else call?.reject(new Error(`in a worker: ${response.reason}`));
  }

  #failAll(error: Error): void {
    for (const call of this.#calls.values()) call.reject(error);
  }
}

/** Starts more workers until there are `size` of them. */
export function grow(workers: WorkerProcess[], size: number): void {
  while (workers.length < size) workers.push(new WorkerProcess());
}
