/** The passages of the documentation that allow a cell of the table to fail. `passages.spec.ts` checks that they still exist. */

export interface Passage {
  /** The path from the root of the project. */
  readonly file: string;
  readonly quote: string;
}

export const PASSAGES = {
  noQuorum: {
    file: 'docs/guarantees.md',
    quote: 'Locks can be acquired and renewed while a quorum of masters can vote',
  },
  lateReply: { file: 'docs/options.md', quote: 'before the library goes on without its vote' },
  plainKey: { file: 'docs/migrating.md', quote: 'The plain key lives on one primary' },
  handOverInRollout: {
    file: 'docs/special-cases.md',
    quote: 'a lock that an old process hands over to a new one can be lost',
  },
  handOverOnTheWayBack: {
    file: 'docs/special-cases.md',
    quote: 'a lock that was handed over can stay taken until its TTL ends',
  },
  unnoticed: { file: 'lib/api/Lock.ts', quote: 'as far as this process knows' },
} as const satisfies Readonly<Record<string, Passage>>;
