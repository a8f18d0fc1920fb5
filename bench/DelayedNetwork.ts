/** A network between the benchmark and its masters, which adds a fixed time to each round trip and counts the traffic. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { forkTypescript } from '../spec/support/typescript';
import { nextMessage } from './childResult';
import { type Endpoint, endpointsOf } from './Endpoint';

export interface DelaySettings {
  readonly masters: readonly Endpoint[];
  readonly delayMs: number;
}

/** What was sent to one master. */
export interface Traffic {
  /** The count is exact only if the delay is much longer than a client takes to write its requests. */
  readonly roundTrips: number;
  readonly bytes: number;
}

export class DelayedNetwork {
  /** @param endpoints the addresses to use in place of the masters' own */
  private constructor(
    private readonly child: ChildProcess,
    readonly endpoints: readonly Endpoint[],
  ) {}

  static async start(masters: readonly Endpoint[], delayMs: number): Promise<DelayedNetwork> {
    const settings: DelaySettings = { masters: endpointsOf(masters), delayMs };
    const child = forkTypescript(join(__dirname, 'delayProcess.ts'), [JSON.stringify(settings)]);
    return new DelayedNetwork(child, await nextMessage(child));
  }

  /** Returns the traffic to the first master since the previous call. */
  takeTraffic(): Promise<Traffic> {
    this.child.send('report');
    return nextMessage(this.child);
  }

  async stop(): Promise<void> {
    const exited = once(this.child, 'exit');
    this.child.disconnect();
    await exited;
  }
}
