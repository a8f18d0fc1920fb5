/** The interface between a protocol model and the exhaustive search in search.ts. */

/** A state machine: an initial state, and the steps that lead from each state to its successors. */
export interface Model<S> {
  readonly initial: S;
  /** Calls `emit` for each step that is possible in `state`. Must not modify `state`. */
  forEachStep(state: S, emit: Emit<S>): void;
  /** The property that the state violates, or null. */
  findViolation(state: S): string | null;
  /**
   * Identifies a state. States that differ only in the numbering of interchangeable masters or processes may share a
   * key, so that the search visits only one of them.
   */
  keyOf(state: S): string;
  /** Formats a state for a counterexample trace. */
  describe(state: S): string;
}

/** Receives the label of a step and the resulting state. */
export type Emit<S> = (label: string, next: S) => void;

/** Adds a step, expressed as a change to a copy of the current state. */
export type AddStep<S> = (label: string, change: (next: S) => void) => void;

export function stepsFrom<S extends { copy(): S }>(state: S, emit: Emit<S>): AddStep<S> {
  return (label, change) => {
    const next = state.copy();
    change(next);
    emit(label, next);
  };
}
