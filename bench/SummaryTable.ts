/** Collects the results of the summary's runs, and formats them as the table of docs/speed.md. */
import { type Figures, LANES, median, ratioOf } from './measure';
import { LIBRARIES, type Library } from './messages';

/** The title of each scenario, in the order of the table. */
const TITLES = {
  loopbackRate: `Locks per second, ${LANES} in flight, loopback`,
  networkRate: `Locks per second, ${LANES} in flight, network`,
  callbackRate: 'The same with `withLock` or `using`',
  loopbackTime: 'µs per lock, one at a time, loopback',
  networkTime: 'µs per lock, one at a time, network',
  firstLock: 'ms to the first lock of a process, network',
  handOver: 'ms from a release until a waiting process has the lock',
  sectionsOf2: 'ms per critical section, 2 competing processes',
  sectionsOf32: 'The same with 32 processes',
  masterPerLock: 'µs of master CPU per lock',
  masterPerWait: 'The same per second of waiting',
} as const;

type Scenario = keyof typeof TITLES;

const HEADINGS = ['Scenario', 'Masters', 'This library', 'Ratio to `redlock`', 'Ratio to `redis-semaphore`'];

/** The figures of one run, with those of this library first. */
type Run = readonly Figures[];

export class SummaryTable {
  readonly #results: { readonly scenario: Scenario; readonly masters: number; readonly run: Run }[] = [];

  record(scenario: Scenario, masters: number, run: Run): void {
    this.#results.push({ scenario, masters, run });
  }

  toMarkdown(): string {
    const rows = Object.entries(TITLES).flatMap(([scenario, title]) => {
      const results = this.#results.filter((result) => result.scenario === scenario);
      return [...new Set(results.map(({ masters }) => masters))].map((size, index) => {
        const runs = results.filter(({ masters }) => masters === size).map(({ run }) => run);
        const ratios = LIBRARIES.slice(1).map((peer) => ratioCell(runs, peer));
        return [index === 0 ? title : '', String(size), figureCell(runs), ...ratios];
      });
    });
    return [HEADINGS, HEADINGS.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  }
}

/**
 * This library's median over the runs. The peers' medians are left out, because each median can come from a different
 * run. A quotient of two of them could contradict the ratios, which are taken within a round.
 */
function figureCell(runs: readonly Run[]): string {
  const values = runs.map((run) => (run[0] as Figures).value);
  return median(values).toLocaleString('en-US', { maximumSignificantDigits: 3 });
}

/** The median of the runs, with their range if there are several. It is empty if the peer takes no part in the scenario. */
function ratioCell(runs: readonly Run[], peer: Library): string {
  const ratios = runs
    .filter((run) => run.some(({ name }) => name === peer))
    .map((run) => ratioOf(run[0] as Figures, run, peer));
  if (ratios.length === 0) return '';
  const format = (ratio: number): string => ratio.toFixed(ratio < 0.1 ? 3 : 2);
  const range = ratios.length > 1 ? ` (${format(Math.min(...ratios))} to ${format(Math.max(...ratios))})` : '';
  return format(median(ratios)) + range;
}
