/** The scenarios and rules of the model of semaphores and read-write locks. */

/** What a client wants: any permit of the semaphore, or the key as a reader or a writer. */
export type Role = 'permit' | 'reader' | 'writer';

/** The size of a search, and the events that may occur in it. */
export interface SharingScenario {
  readonly masters: number;
  readonly quorum: number;
  readonly clients: readonly Role[];
  /** Each permit of a semaphore is a separate key. A read-write lock has one key. */
  readonly permits: number;
  /** How many data losses may occur in total. */
  readonly losses: number;
}

/** A search that changes one rule shows whether the protocol needs it. */
export interface SharingRules {
  /**
   * How a master grants a semaphore. `permits`: it grants a specific permit that is free on that master. `votes`: it
   * grants whenever it has fewer holders than permits, which is unsafe.
   */
  readonly semaphore: 'permits' | 'votes';
  /** A master does not grant the key to a writer while it has readers. */
  readonly writersSeeReaders: boolean;
  /** What a recovering master receives for a key that has several readers on the source. */
  readonly copies: 'all readers' | 'one reader';
}

/** The rules that the library follows. */
export const SHARING_RULES: SharingRules = { semaphore: 'permits', writersSeeReaders: true, copies: 'all readers' };

export const SEMAPHORE: SharingScenario = {
  masters: 3,
  quorum: 2,
  clients: ['permit', 'permit', 'permit'],
  permits: 2,
  losses: 1,
};

export const READERS: SharingScenario = { ...SEMAPHORE, clients: ['reader', 'reader', 'writer'], permits: 1 };
