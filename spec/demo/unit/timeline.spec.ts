import { expect } from 'chai';
import { stripVTControlCharacters } from 'node:util';
import {
  columnsOf,
  momentText,
  ticksOf,
  timelineText,
  type Span,
  type Timeline,
} from '../../../examples/ledger/timeline';
import { timelineOfRun, type Run } from '../../../examples/ledger/timelineOfRun';
import { timelineSvg } from '../../../examples/ledger/timelineSvg';

const working = (fromMs: number, toMs: number): Span => ({ state: 'working', fromMs, toMs });

function timeline(changes: Partial<Timeline> = {}): Timeline {
  return {
    title: 'Title',
    note: 'Note.',
    work: 'holds the lock',
    durationMs: 1000,
    workers: [],
    masters: [],
    ...changes,
  };
}

/** Counts the bars of an SVG image, ignoring its background, grid and legend. */
function countBars(svg: string): number {
  return [...svg.matchAll(/<rect [^>]*height="18"/g)].length;
}

describe("The demo's timeline", () => {
  const run: Run = {
    withLock: true,
    startMs: 5000,
    endMs: 6000,
    workers: [
      { name: 'worker-1', appended: [{ fromMs: 5000, toMs: 5500 }] },
      { name: 'worker-2', appended: [{ fromMs: 5500, toMs: 5900 }] },
    ],
    masters: [
      [
        { state: 'hung', atLine: 1, atMs: 5200 },
        { state: 'up', atLine: 2, atMs: 5400 },
        { state: 'dead', atLine: 3, atMs: 5600 },
        { state: 'back', atLine: 4, atMs: 5800 },
      ],
      [],
    ],
  };

  it('has a row for each worker and each master, on one axis', () => {
    const lines = timelineText(timelineOfRun(run), 80, false).split('\n');

    expect(lines.slice(3)).to.deep.equal([
      '            |0 s          |0.2 s       |0.4 s        |0.6 s       |0.8 s',
      `  worker-1  ${'#'.repeat(34)}`,
      `  worker-2  ${' '.repeat(34)}${'#'.repeat(28)}`,
      `  master 1  ${'='.repeat(14)}${'~'.repeat(14)}${'='.repeat(13)}${'x'.repeat(14)}${'+'.repeat(13)}`,
      `  master 2  ${'='.repeat(68)}`,
      '',
      '  # holds the lock   = master up   ~ hung   x dead   + restarted empty',
      '',
    ]);
  });

  it('shows one holder in a column in which the lock changes hands', () => {
    const first = Array.from({ length: 100 }, (_, index) => working(index * 10, index * 10 + 4));
    const second = Array.from({ length: 100 }, (_, index) => working(index * 10 + 5, index * 10 + 9));
    const rows = columnsOf(timeline({ workers: [first, second].map((spans) => ({ name: 'w', spans })) }), 7);

    const holders = rows[0]?.map((_, column) => rows.filter((row) => row[column] === 'working').length);
    expect(holders).to.deep.equal(Array(7).fill(1));
  });

  it('shows every worker that writes at the same moment without a lock', () => {
    const spans = [working(100, 900)];
    const rows = columnsOf(
      timeline({
        workers: [
          { name: 'a', spans },
          { name: 'b', spans },
        ],
      }),
      10,
    );

    expect(rows.map((row) => row.indexOf('working'))).to.deep.equal([1, 1]);
    expect(timelineOfRun({ ...run, withLock: false, masters: [] }).work).to.equal('writes to the ledger');
  });

  it('shows that nobody held the lock', () => {
    const empty = timeline({ workers: [{ name: 'worker-1', spans: [] }] });

    expect(timelineText(empty, 80, false)).to.match(/^ {2}worker-1$/m);
    expect(countBars(timelineSvg(empty))).to.equal(0);
  });

  for (const durationMs of [0.3, 7, 1000, 61_000, 36_000_000]) {
    it(`fits its width for a run of ${durationMs} ms`, () => {
      const singleRow = timeline({ durationMs, workers: [{ name: 'worker-1', spans: [working(0, durationMs)] }] });

      for (const width of [80, 100]) {
        const lines = timelineText(singleRow, width, false).split('\n');
        expect(Math.max(...lines.map(({ length }) => length))).to.equal(width);
        expect(lines[3]).to.match(/^ +\|0 s +\|[\d.]+ s/);
      }
      expect(countBars(timelineSvg(singleRow))).to.equal(1);
      expect(timelineSvg(singleRow)).not.to.match(/NaN|Infinity/);
    });
  }

  it('puts round values on its axis', () => {
    expect(ticksOf(7800, 8)).to.deep.equal([0, 1000, 2000, 3000, 4000, 5000, 6000, 7000]);
    expect(ticksOf(0.35, 4).map(momentText)).to.deep.equal(['0 s', '0.0001 s', '0.0002 s', '0.0003 s']);
  });

  it('uses colours only on request, and keeps the same text', () => {
    const [plain, coloured] = [false, true].map((isColoured) => timelineText(timelineOfRun(run), 100, isColoured));

    expect(plain).to.match(/^[\n\x20-\x7e]*$/);
    expect(coloured).not.to.equal(plain);
    expect(stripVTControlCharacters(coloured ?? '')).to.equal(plain);
  });

  it('renders as a self-contained SVG image, and escapes names', () => {
    const svg = timelineSvg(timeline({ workers: [{ name: '<b> & "c"', spans: [working(0, 1)] }] }));

    expect(svg).to.match(/^<svg xmlns="http:\/\/www\.w3\.org\/2000\/svg" [^]*<\/svg>\n$/);
    expect(svg).to.contain('>&#60;b&#62; &#38; &#34;c&#34;</text>');
    expect(svg).not.to.match(/href|url\(|<style|<script/);
  });
});
