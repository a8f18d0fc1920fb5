/** The types of the model checker's cases. The cases themselves are in cases.ts. */
import type { SearchResult } from './search';

/** One search and its expected result. */
export interface Case {
  /** What distinguishes this search: its size and events, or the rule that it changes. */
  readonly name: string;
  /** The property that the search must find violated, or null if it must find no violation. */
  readonly expected: string | null;
  readonly run: (maxStates: number) => SearchResult;
}

/** A violation that the library does not prevent, and the same search with the precaution that avoids it. */
export interface KnownLimit {
  readonly violation: Case;
  readonly prevention: Case;
}
