/** The model checker: a breadth-first search of all reachable states of a model. */
import type { Model } from './Model';

/**
 * Visits states until it finds a violation or has seen them all. It compares full state keys rather than hashes, so a
 * collision cannot hide a state.
 *
 * @param maxStates the search stops, incomplete, after this many states
 */
export function search<S>(model: Model<S>, maxStates: number): SearchResult {
  const visited = new VisitedStates();
  let frontier = [{ state: model.initial, index: visited.add(model.keyOf(model.initial), -1) }];
  while (frontier.length > 0) {
    const next: typeof frontier = [];
    for (const { state, index } of frontier) {
      const violations: Violation[] = [];
      model.forEachStep(state, (_, to) => {
        if (violations.length > 0) return;
        const toIndex = visited.add(model.keyOf(to), index);
        if (toIndex < 0) return;
        const property = model.findViolation(to);
        if (property !== null) violations.push({ property, trace: traceOf(model, visited.pathTo(toIndex)) });
        else next.push({ state: to, index: toIndex });
      });
      const [violation = null] = violations;
      if (violation !== null || visited.size >= maxStates) {
        return { states: visited.size, isComplete: false, violation };
      }
    }
    frontier = next;
  }
  return { states: visited.size, isComplete: true, violation: null };
}

export interface SearchResult {
  /** The number of distinct states visited. */
  readonly states: number;
  /** Whether every reachable state was visited. */
  readonly isComplete: boolean;
  readonly violation: Violation | null;
}

export interface Violation {
  /** The violated property. */
  readonly property: string;
  /** A shortest path to the violation, with one line per step. */
  readonly trace: readonly string[];
}

/** The keys of the visited states, each with its predecessor. Storing full states would take too much memory. */
class VisitedStates {
  readonly #seen = new Set<string>();
  readonly #keys: string[] = [];
  readonly #predecessors: number[] = [];

  get size(): number {
    return this.#seen.size;
  }

  /** Returns the index of a new state, or -1 if the state was already visited. */
  add(key: string, predecessor: number): number {
    const before = this.#seen.size;
    if (this.#seen.add(key).size === before) return -1;
    this.#predecessors.push(predecessor);
    return this.#keys.push(key) - 1;
  }

  /** The keys on the path from the initial state (excluded) to this one. */
  pathTo(index: number): readonly string[] {
    const path: string[] = [];
    for (let current = index; current > 0; current = this.#predecessors[current] ?? -1)
      path.unshift(this.#keys[current] ?? '');
    return path;
  }
}

/** Replays a path to recover the label and the state of each step. */
function traceOf<S>(model: Model<S>, path: readonly string[]): string[] {
  let state = model.initial;
  return path.map((key) => {
    let line = '';
    const from = state;
    model.forEachStep(from, (label, to) => {
      if (line !== '' || model.keyOf(to) !== key) return;
      state = to;
      line = `${label.padEnd(44)} ${model.describe(to)}`;
    });
    return line;
  });
}
