/** Processes that share simulated masters of a finite capacity, and whose calls arrive whether or not earlier ones have ended. */

import { checkThatPromisesSettle, Environment } from '../simulation/environment/Environment';
import { useEnvironment } from '../simulation/environment/globals';
import { Machine } from '../simulation/environment/Machine';
import { SimulatedProcess } from '../simulation/environment/SimulatedProcess';
import { Network, useNetwork } from '../simulation/network/Network';
import { LimitedServer } from '../simulation/server/LimitedServer';
import { Servers } from '../simulation/server/Servers';
import type { SimulatedServer } from '../simulation/server/SimulatedServer';
import { type Caller, CALLERS, type CallerName } from './callers';

const ONE_WAY_LATENCY_MS = 0.3;

export interface Call {
  readonly startedMs: number;
  /** How long the call took to succeed. Infinity if it has failed, or has not ended yet. */
  tookMs: number;
  hasEnded: boolean;
}

type Work = (caller: Caller) => Promise<unknown>;

export class Fleet {
  readonly environment: Environment;
  readonly servers: readonly SimulatedServer[];
  lostLocks = 0;
  readonly #members: { readonly process: SimulatedProcess; readonly caller: Caller }[] = [];

  /** @param capacity the locks a second that each master can serve */
  constructor(seed: number, masters: number, capacity: number) {
    checkThatPromisesSettle();
    const environment = new Environment(seed);
    const servers = new Servers((name) => new LimitedServer(environment, name, capacity));
    this.environment = environment;
    this.servers = Array.from({ length: masters }, (_, index) => servers.at(index));
    useEnvironment(environment);
    useNetwork(new Network(environment, servers, () => ONE_WAY_LATENCY_MS));
  }

  advance(ms: number): void {
    this.environment.runUntil(this.environment.nowMs + ms, () => {});
  }

  /** Starts a process, and waits until it has had its first lock. */
  addProcess(callerName: CallerName): void {
    const { environment } = this;
    const name = `process ${this.#members.length}`;
    const process = new SimulatedProcess(environment, new Machine(environment, name), name);
    const connections = this.servers.map((server) => ({ host: server.name, port: 6379 }));
    environment.runIn(process, () => this.#members.push({ process, caller: CALLERS[callerName](connections) }));
    this.advance(0);
    const first = this.call((caller) => caller.run({ keys: [name], holdMs: 0 }), this.#members.length - 1);
    while (first.tookMs === Infinity) {
      if (environment.nowMs > first.startedMs + 10_000) throw new Error(`${name} got no lock from healthy masters`);
      this.advance(100);
    }
  }

  /** Takes locks that are renewed until the end. They are taken over one renewal period, which spreads their renewals. */
  holdLocks(count: number): void {
    for (let index = 0; index < count; index += 1) {
      const hold: Work = (caller) => caller.holdUntilLost(`held/${index}`).finally(() => (this.lostLocks += 1));
      this.call(hold, index % this.#members.length);
      this.advance(10_000 / count);
    }
  }

  /** Starts a call, by default in a random process. */
  call(work: Work, index = this.environment.random.integer(0, this.#members.length - 1)): Call {
    const { environment } = this;
    const member = this.#members[index];
    if (member === undefined) throw new Error(`there is no process ${index}`);
    const call = { startedMs: environment.nowMs, tookMs: Infinity, hasEnded: false };
    const onSuccess = (): void =>
      void Object.assign(call, { tookMs: environment.nowMs - call.startedMs, hasEnded: true });
    environment.runIn(member.process, () => void work(member.caller).then(onSuccess, () => (call.hasEnded = true)));
    return call;
  }

  /** Lets time pass while calls arrive independently of each other, at this mean rate. */
  offer(perSecond: number, forMs: number, work: Work): readonly Call[] {
    const { environment } = this;
    const endMs = environment.nowMs + forMs;
    const calls: Call[] = [];
    for (;;) {
      const gapMs = (-1000 * Math.log(1 - environment.random.next())) / perSecond;
      if (environment.nowMs + gapMs >= endMs) break;
      this.advance(gapMs);
      calls.push(this.call(work));
    }
    this.advance(endMs - environment.nowMs);
    return calls;
  }
}
