/** Formats the results of a network run for the terminal. */
import { violationsOf, type Result, type Score } from './measure';

const NAME_WIDTH = 26;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

const COLUMNS: readonly (readonly [heading: string, cell: (score: Score) => number | string])[] = [
  ['grants', ({ grants }) => grants],
  ['overlaps', ({ overlaps }) => overlaps],
  ['bad tokens', ({ tokensOutOfOrder }) => tokensOutOfOrder ?? '-'],
  ['leases lost', ({ leasesLost }) => leasesLost],
  ['gap, free key', ({ freeGapMs }) => seconds(freeGapMs)],
  ['gap, shared key', ({ sharedGapMs }) => seconds(sharedGapMs)],
];

const LEGEND = `An overlap is a grant of a key whose previous holder had not been told of its loss. A gap is the longest time without
a grant, during the fault or after it: for one client on keys that nobody else wants, or for all clients on one key.`;

export function describe(results: readonly Result[]): string {
  const violations = violationsOf(results).map((violation) => `Violation. ${violation}.`);
  const verdict = violations.length === 0 ? 'This library had no violation.' : violations.join('\n');
  return [...results.map(table), LEGEND, verdict].join('\n\n');
}

function table({ period, scores, stallMs }: Result): string {
  const row = (name: string, cells: readonly string[]): string => `  ${name.padEnd(NAME_WIDTH)}${cells.join('  ')}`;
  const headings = COLUMNS.map(([heading]) => heading);
  const cellsOf = (score: Score): readonly string[] =>
    COLUMNS.map(([heading, cell]) => String(cell(score)).padStart(heading.length));
  return [
    `${period.title} (longest stall of a client: ${seconds(stallMs)})`,
    row('', headings),
    ...scores.map((score) => row(score.library, cellsOf(score))),
  ].join('\n');
}
