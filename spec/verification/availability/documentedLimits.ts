/** The documented limits that allow a cell of the table to fail. The title of such a cell names its limit. */

export interface DocumentedLimit {
  /** Where the limit is documented, as a path from the root of the project. */
  readonly file: string;
  readonly summary: string;
}

export const LIMITS = {
  noQuorum: {
    file: 'docs/guarantees.md',
    summary: 'locks can be acquired and renewed while a quorum of masters can vote',
  },
  lateReply: { file: 'docs/options.md', summary: 'a reply after node_timeout is no vote' },
  plainKey: { file: 'docs/migrating.md', summary: 'the plain key lives on one primary' },
  handOverInRollout: {
    file: 'docs/special-cases.md',
    summary: 'a lock that an old process hands over to a new one can be lost',
  },
  handOverOnTheWayBack: {
    file: 'docs/special-cases.md',
    summary: 'a lock that was handed over can stay taken until its TTL ends',
  },
  unnoticed: { file: 'lib/api/Lock.ts', summary: 'it reports only what this process has noticed' },
} as const satisfies Readonly<Record<string, DocumentedLimit>>;
