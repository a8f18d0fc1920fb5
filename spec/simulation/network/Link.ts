import type { Environment } from '../environment/Environment';
import type { SimulatedProcess } from '../environment/SimulatedProcess';
import type { SimulatedServer } from '../server/SimulatedServer';

/** The network path between one process and one server. It has a latency, and can be cut in either direction. */
export class Link {
  /** When its connections were last reset. */
  resetMs = 0;
  #cutUntilMs: Record<Direction, number> = { request: 0, reply: 0 };

  /**
   * @param latencyMs the mean one-way latency
   * @param jitter the largest deviation from it, as a fraction
   */
  constructor(
    private readonly environment: Environment,
    readonly process: SimulatedProcess,
    readonly server: SimulatedServer,
    private readonly latencyMs: number,
    private readonly jitter: number,
  ) {}

  /** Delays all data until the cut ends. Nothing is lost, because TCP retransmits it. */
  cut(direction: Direction, forMs: number): void {
    this.#cutUntilMs[direction] = Math.max(this.#cutUntilMs[direction], this.environment.nowMs + forMs);
  }

  isCut(direction: Direction): boolean {
    return this.#cutUntilMs[direction] > this.environment.nowMs;
  }

  /** Ends all cuts. */
  repair(): void {
    this.#cutUntilMs = { request: 0, reply: 0 };
  }

  /** When data that is sent now will arrive, unless the link is cut again. */
  arrivalMs(direction: Direction, opensConnection: boolean): number {
    const remainingMs = Math.max(0, this.#cutUntilMs[direction] - this.environment.nowMs);
    // TCP backs off between retransmissions, so a new connection may overtake an old one after a cut.
    const sentMs = this.environment.nowMs + remainingMs + this.environment.random.between(0, remainingMs);
    const { delayMs, part } = this.server.slowness;
    const slowMs = direction === 'request' && (part === 'route' || !opensConnection) ? delayMs : 0;
    return sentMs + slowMs + this.latencyMs * this.environment.random.between(1 - this.jitter, 1 + this.jitter);
  }
}

export type Direction = 'request' | 'reply';
