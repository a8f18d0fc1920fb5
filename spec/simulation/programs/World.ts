/** Healthy simulated masters, and the processes in which a spec runs ordinary asynchronous code against them. */
import { Redis } from 'ioredis';
import { checkThatPromisesSettle, Environment } from '../environment/Environment';
import { useEnvironment } from '../environment/globals';
import { Machine } from '../environment/Machine';
import { SimulatedProcess } from '../environment/SimulatedProcess';
import { Network, useNetwork } from '../network/Network';
import { Servers } from '../server/Servers';
import { SimulatedServer } from '../server/SimulatedServer';

/** The network has no jitter, so that two libraries meet the same conditions. */
export const ROUND_TRIP_MS = 10;

export class World {
  readonly environment = new Environment(1);
  readonly servers: readonly SimulatedServer[];
  readonly network: Network;
  readonly application = this.#startProcess('application');
  /** Another host that wants the same locks. */
  readonly rival = this.#startProcess('rival');

  constructor(masters: number) {
    checkThatPromisesSettle();
    const servers = new Servers((name) => new SimulatedServer(this.environment, name, 1));
    this.servers = Array.from({ length: masters }, (_, index) => servers.at(index));
    this.network = new Network(this.environment, servers, () => ROUND_TRIP_MS / 2, 0);
    useEnvironment(this.environment);
    useNetwork(this.network);
  }

  get nowMs(): number {
    return this.environment.nowMs;
  }

  get connections(): { readonly host: string; readonly port: number }[] {
    return this.servers.map(({ name }) => ({ host: name, port: 6379 }));
  }

  /** Connects the running process to every master. */
  createClients(): Redis[] {
    return this.connections.map((each) => new Redis({ ...each, enableReadyCheck: false, disableClientInfo: true }));
  }

  advance(ms: number): void {
    this.environment.runUntil(this.nowMs + ms, () => {});
  }

  /** Returns whether the condition came true within the limit. */
  advanceUntil(condition: () => boolean, limitMs = 120_000): boolean {
    const endMs = this.nowMs + limitMs;
    while (!condition() && this.nowMs < endMs) this.advance(ROUND_TRIP_MS);
    return condition();
  }

  /** Starts work in a process, after a delay. A rejection ends the worker. */
  start(process: SimulatedProcess, work: () => unknown, delayMs = 0): void {
    this.environment.scheduleFor(process, this.nowMs + delayMs, () => void work());
  }

  /** Lets time pass until the work has settled, and returns its result or throws its error. */
  run<T>(process: SimulatedProcess, work: () => Promise<T>): T {
    const results: PromiseSettledResult<T>[] = [];
    this.start(process, async () => results.push(...(await Promise.allSettled([work()]))));
    this.advanceUntil(() => results.length > 0);
    const [result] = results;
    if (result?.status === 'fulfilled') return result.value;
    throw result === undefined ? new Error(`This never settled: ${String(work)}`) : result.reason;
  }

  /**
   * Blocks the application's event loop, while the masters and the rival go on. As after synchronous code, the caller
   * continues before any timer or reply that has become due.
   */
  block(ms: number): Promise<void> {
    const { environment, application } = this;
    application.stall(ms);
    const endMs = application.stalledUntilMs;
    return new Promise((resolve) =>
      environment.schedule(endMs - 0.001, () => {
        // Another part of the application may have begun a longer block in the same tick.
        if (application.stalledUntilMs === endMs) application.resume();
        environment.runIn(application, resolve);
      }),
    );
  }

  #startProcess(name: string): SimulatedProcess {
    return new SimulatedProcess(this.environment, new Machine(this.environment, name), name);
  }
}
