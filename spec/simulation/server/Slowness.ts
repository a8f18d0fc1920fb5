import type { Environment } from '../environment/Environment';

/** A slow route delays new connections too. With a slow disk, the kernel still accepts them at once. */
export type SlowPart = 'route' | 'disk';

/** A period in which a server handles each request late, but keeps replying. */
export class Slowness {
  part: SlowPart = 'route';
  #delayMs = 0;
  #untilMs = 0;

  constructor(private readonly environment: Environment) {}

  begin(delayMs: number, forMs: number, part: SlowPart = 'route'): void {
    this.part = part;
    this.#delayMs = delayMs;
    this.#untilMs = this.environment.nowMs + forMs;
  }

  end(): void {
    this.#untilMs = 0;
  }

  /** Whether a request that is sent now is delayed by more than this, if only behind earlier requests. */
  exceeds(ms: number): boolean {
    return this.#delayMs > ms && this.#untilMs + this.#delayMs > this.environment.nowMs;
  }

  /** The extra delay for a request that is sent now. */
  get delayMs(): number {
    return this.#untilMs > this.environment.nowMs ? this.#delayMs : 0;
  }
}
