/**
 * How often this process has learned of a new incarnation of any master. It serves as a logical clock. One count for
 * all masters lets a round note its start with a single number, whereas a count for each would cost it an array.
 */
let changeCount = 0;

/** The current time on that clock. */
export function incarnationClock(): number {
  return changeCount;
}

/**
 * What this process knows of a master's incarnation. `VectorTracker` writes it, and `StaleVoteCheck` reads it to decide
 * whether a vote counts. It belongs to the master, and not to a crash vector, so that it outlives a change of
 * membership.
 */
export class KnownIncarnation {
  #id: string | undefined;
  #changedAt = 0;

  /** The incarnation with the highest ballot that was seen, or undefined before the first. */
  get id(): string | undefined {
    return this.#id;
  }

  /** When this process last learned of a new incarnation, on the {@link incarnationClock}. */
  get changedAt(): number {
    return this.#changedAt;
  }

  record(id: string | undefined): void {
    this.#id = id;
  }

  /** Takes the master's vote away in every round that has already begun. */
  discardVotesInFlight(): void {
    changeCount += 1;
    this.#changedAt = changeCount;
  }
}
