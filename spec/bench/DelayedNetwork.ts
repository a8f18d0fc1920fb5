/** A network between the benchmark and its masters, which adds a fixed time to each round trip and counts the traffic. */
import { join } from 'node:path';
import { Child } from '../support/Child';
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
    private readonly child: Child<'report'>,
    readonly endpoints: readonly Endpoint[],
  ) {}

  static async start(masters: readonly Endpoint[], delayMs: number): Promise<DelayedNetwork> {
    const settings: DelaySettings = { masters: endpointsOf(masters), delayMs };
    const child = new Child<'report'>(join(__dirname, 'delayProcess.ts'), [JSON.stringify(settings)]);
    return new DelayedNetwork(child, await child.nextMessage());
  }

  /** Returns the traffic to the first master since the previous call. */
  takeTraffic(): Promise<Traffic> {
    return this.child.request('report');
  }

  stop(): Promise<void> {
    return this.child.disconnect();
  }
}
