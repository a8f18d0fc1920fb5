import type { Environment } from '../environment/Environment';
import type { Direction, Link } from './Link';

/** One direction of one connection. Messages arrive in the order in which they were sent. */
export class Lane {
  #lastArrivalMs = 0;
  /** Whether the first message, which opens the connection, has arrived. */
  #isOpen = false;
  readonly #pending: (() => void)[] = [];

  constructor(
    private readonly environment: Environment,
    private readonly link: Link,
    private readonly direction: Direction,
  ) {}

  /** @param onArrival called when the data arrives */
  send(onArrival: () => void): void {
    this.#pending.push(onArrival);
    this.#scheduleArrival();
  }

  #scheduleArrival(): void {
    const { environment, link, direction } = this;
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, link.arrivalMs(direction, !this.#isOpen));
    if (direction === 'request') environment.schedule(this.#lastArrivalMs, this.#arrive);
    else environment.scheduleFor(link.process, this.#lastArrivalMs, this.#arrive);
  }

  readonly #arrive = (): void => {
    const wasCutMeanwhile = this.link.isCut(this.direction);
    if (wasCutMeanwhile) return this.#scheduleArrival();
    this.#isOpen = true;
    this.#pending.shift()?.();
  };
}
