/** Renders the demo's timeline as a self-contained SVG image. */
import { rect, svg, text } from './svg';
import { columnsOf, legendOf, momentText, ticksOf, type State, type Timeline } from './timeline';

const COLOURS: Readonly<Record<State, string>> = {
  working: '#0969da',
  up: '#7bc796',
  hung: '#f0a500',
  dead: '#8c1c13',
  back: '#8250df',
};
const MUTED = '#57606a';
const GRID = '#d0d7de';

const [WIDTH, PADDING, TOP, ROW] = [960, 24, 108, 26];
const COLUMNS = 200;
const MAX_TICKS = 10;
/** The width allowed for one character of a name. */
const CHARACTER = 8;

export function timelineSvg(timeline: Timeline): string {
  const { title, note, durationMs, workers, masters } = timeline;
  const rows = [...workers, ...masters];
  const left = PADDING + CHARACTER * Math.max(...rows.map(({ name }) => name.length)) + 8;
  const span = WIDTH - PADDING - left;
  // Leave a gap between the workers and the masters.
  const topOf = (index: number): number => TOP + index * ROW + (index < workers.length ? 0 : ROW / 2);
  const bottom = topOf(rows.length);
  const axis = ticksOf(durationMs, MAX_TICKS).flatMap((ms) => {
    const x = left + (ms / durationMs) * span;
    return [
      rect({ x, y: TOP - 4, width: 1, height: bottom - TOP + 4, fill: GRID }),
      text(momentText(ms), { x, y: TOP - 10, 'text-anchor': 'middle', 'font-size': 12, fill: MUTED }),
    ];
  });
  const bars = columnsOf(timeline, COLUMNS).flatMap((states, index) => [
    text(rows[index]?.name ?? '', { x: PADDING, y: topOf(index) + 17 }),
    ...runsOf(states).map(({ state, from, until }) => {
      const [x, width] = [left + (from / COLUMNS) * span, ((until - from) / COLUMNS) * span];
      return rect({ x, y: topOf(index) + 4, width, height: ROW - 8, fill: COLOURS[state] });
    }),
  ]);
  return svg(title, WIDTH, bottom + 52, [
    text(title, { x: PADDING, y: 36, 'font-size': 18, 'font-weight': 'bold' }),
    text(note, { x: PADDING, y: 60, fill: MUTED }),
    ...axis,
    ...bars,
    ...legend(timeline, bottom + 20),
  ]);
}

/** Merges adjacent columns with the same state into one bar. */
function runsOf(states: readonly (State | null)[]) {
  const runs: { state: State; from: number; until: number }[] = [];
  for (const [column, state] of states.entries()) {
    const last = runs.at(-1);
    if (last?.state === state && last.until === column) last.until += 1;
    else if (state !== null) runs.push({ state, from: column, until: column + 1 });
  }
  return runs;
}

function legend(timeline: Timeline, y: number): readonly string[] {
  let x = PADDING;
  return legendOf(timeline).flatMap(([state, meaning]) => {
    const entry = [
      rect({ x, y, width: 14, height: 14, fill: COLOURS[state] }),
      text(meaning, { x: x + 20, y: y + 12 }),
    ];
    x += 20 + CHARACTER * meaning.length + 16;
    return entry;
  });
}
