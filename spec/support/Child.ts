import type { ChildProcess, ForkOptions, Serializable } from 'node:child_process';
import { once } from 'node:events';
import { basename } from 'node:path';
import { forkTypescript } from './typescript';

/** A handle on a child process that runs a TypeScript file, and receives messages of the type `Request`. */
export class Child<Request extends Serializable = never> {
  readonly process: ChildProcess;
  /** Resolves when the process has exited and all its messages have arrived. Rejects if it could not be started. */
  readonly exited: Promise<unknown>;
  readonly #name: string;

  constructor(file: string, args: readonly string[] = [], options: ForkOptions = {}) {
    this.#name = basename(file);
    this.process = forkTypescript(file, args, options);
    // Messages can still arrive after the exit, so wait for the IPC channel to close as well.
    this.exited = Promise.all([once(this.process, 'exit'), once(this.process, 'disconnect')]);
  }

  get hasExited(): boolean {
    return this.process.exitCode !== null || this.process.signalCode !== null;
  }

  /** Rejects if the message cannot be sent, for example because the process has exited. */
  send(request: Request): Promise<void> {
    return new Promise((resolve, reject) => this.process.send(request, (error) => (error ? reject(error) : resolve())));
  }

  /** Rejects if the process ends during the wait, because the caller would otherwise hang. */
  nextMessage<T>(): Promise<T> {
    return new Promise((resolve, reject) => {
      const onDisconnect = (): void => reject(new Error(`${this.#name} has ended without a result`));
      this.process.once('disconnect', onDisconnect);
      this.process.once('message', (message) => {
        this.process.off('disconnect', onDisconnect);
        resolve(message as T);
      });
    });
  }

  /** Sends a request, and takes the next message as its reply. Requests must therefore not overlap. */
  async request<T>(request: Request): Promise<T> {
    const [reply] = await Promise.all([this.nextMessage<T>(), this.send(request)]);
    return reply;
  }

  pause(): void {
    this.process.kill('SIGSTOP');
  }

  resume(): void {
    this.process.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    this.process.kill('SIGKILL');
    await this.exited;
  }

  /** Closes the IPC channel, and waits for the exit. The program must react to `disconnect` by exiting. */
  async disconnect(): Promise<void> {
    if (this.process.connected) this.process.disconnect();
    await this.exited;
  }
}
