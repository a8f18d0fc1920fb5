/** Collects the results of the summary's runs, and formats them as a table for docs/speed.md. */
import { FEW_LANES, type Figures, LANES, median, ratioOf } from './measure';
import { AUTO_PIPELINED, type Peer, type Competitor } from './messages';

/** The title of each scenario, in the order of the table. */
const TITLES = {
  busyService: `HTTP requests per second, ${LANES} in flight, loopback`,
  networkService: `HTTP requests per second, ${LANES} in flight, network`,
  busyServiceCpu: `µs of the service's CPU per request, ${LANES} in flight, loopback`,
  networkServiceCpu: `µs of the service's CPU per request, ${LANES} in flight, network`,
  lightService: `HTTP requests per second, ${FEW_LANES} in flight, loopback`,
  busyProduction: `HTTP requests per second, ${LANES} in flight, TLS and disk`,
  lightProduction: `HTTP requests per second, ${FEW_LANES} in flight, TLS and disk`,
  busyOrdinaryDisk: `HTTP requests per second, ${LANES} in flight, TLS and an fsync of 1 ms`,
  lightOrdinaryDisk: `HTTP requests per second, ${FEW_LANES} in flight, TLS and an fsync of 1 ms`,
  loopbackTime: 'µs per lock, one at a time, loopback',
  networkTime: 'µs per lock, one at a time, network',
  firstLock: 'ms to the first lock of a process, network',
  handOver: 'ms from a release until a waiting process has the lock',
  sectionsOf2: 'ms per critical section, 2 competing processes',
  longestWaitOf2: 'ms of the longest wait, 2 competing processes',
  sectionsOf32: 'ms per critical section, 32 competing processes',
  longestWaitOf32: 'ms of the longest wait, 32 competing processes',
  busyKeyServed: '% of calls served, one busy key',
  busyKeyMeanWait: 'ms of the mean wait, one busy key',
  busyKeyLongestWait: 'ms of the longest wait, one busy key',
  listsServed: '% of calls served, overlapping lists',
  listsMeanWait: 'ms of the mean wait, overlapping lists',
  listsLongestWait: 'ms of the longest wait, overlapping lists',
  semaphoreServed: '% of calls served, distant semaphore',
  semaphoreMeanWait: 'ms of the mean wait, distant semaphore',
  semaphoreLongestWait: 'ms of the longest wait, distant semaphore',
  farFreeMeanWait: 'ms of the mean wait, free keys beside a far master',
  farBusyServed: '% of calls served, one busy key beside a far master',
  farBusyMeanWait: 'ms of the mean wait, one busy key beside a far master',
  farBusyLongestWait: 'ms of the longest wait, one busy key beside a far master',
  masterPerLock: 'µs of master CPU per lock',
  masterPerWait: 'The same per second of waiting',
} as const;

type Scenario = keyof typeof TITLES;

/** Whether a lower figure is the better one. The other scenarios measure rates and shares of calls. */
const isCost = (title: string): boolean => !/^(HTTP requests per second|% of calls)/.test(title);

const HEADINGS = ['Scenario', 'Masters', 'This library', 'Ratio to `redlock`', 'To `redis-semaphore`'];
const PEERS: readonly Peer[] = ['redlock alone', 'redis-semaphore'];

/** Follows a ratio that refers to the auto-pipelined side of a peer. */
const MARK = '†';
export const LEGEND = `${MARK} The ratio refers to that library with enableAutoPipelining, which did better than without.`;

/** The figures of one run, with those of this library first. */
type Run = readonly Figures[];

export class SummaryTable {
  readonly #results: { readonly scenario: Scenario; readonly masters: number; readonly run: Run }[] = [];

  /** @param log receives each result as it is recorded, with the peers' figures and the digits that the table omits */
  constructor(private readonly log: (line: string) => void = () => {}) {}

  record(scenario: Scenario, masters: number, run: Run): void {
    this.#results.push({ scenario, masters, run });
    const figures = run.map(({ name, value, ratio }) => `${name} ${formatFigure(value)} (${ratio.toFixed(2)})`);
    this.log(`  ${TITLES[scenario]}, ${masters} master(s): ${figures.join(', ')}`);
  }

  toMarkdown(): string {
    const rows = Object.entries(TITLES).flatMap(([scenario, title]) => {
      const results = this.#results.filter((result) => result.scenario === scenario);
      return [...new Set(results.map(({ masters }) => masters))].map((size, index) => {
        const runs = results.filter(({ masters }) => masters === size).map(({ run }) => run);
        const ratios = PEERS.map((peer) => peerCell(runs, peer, isCost(title)));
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
  return formatFigure(median(values));
}

function formatFigure(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
}

/**
 * The ratio to the better configuration of a peer, or nothing if the peer takes no part in the scenario. One
 * configuration is chosen for all runs, because taking the better one of each run would turn noise into a lead.
 */
function peerCell(runs: readonly Run[], peer: Peer, isLowerBetter: boolean): string {
  const [plain, pipelined] = [ratiosTo(runs, peer), ratiosTo(runs, AUTO_PIPELINED[peer])];
  if (plain.length === 0) return '';
  if (pipelined.length === 0) return formatRatios(plain);
  // The peer's figure is the divisor, so its higher rate gives a lower ratio, and its lower cost a higher one.
  const isPipelinedBetter = isLowerBetter ? median(pipelined) > median(plain) : median(pipelined) < median(plain);
  return isPipelinedBetter ? formatRatios(pipelined) + MARK : formatRatios(plain);
}

/** This library's ratio to a side, in each run that has that side. */
function ratiosTo(runs: readonly Run[], side: Competitor): readonly number[] {
  return runs
    .filter((run) => run.some(({ name }) => name === side))
    .map((run) => ratioOf(run[0] as Figures, run, side));
}

/** The median of the runs, with their range if they differ. */
function formatRatios(ratios: readonly number[]): string {
  const [low, high] = [formatRatio(Math.min(...ratios)), formatRatio(Math.max(...ratios))];
  return formatRatio(median(ratios)) + (low === high ? '' : ` (${low} to ${high})`);
}

/** Ratios move by more than a tenth between machines, so further decimal places are given only for the smallest. */
function formatRatio(ratio: number): string {
  return ratio < 0.095 ? ratio.toPrecision(1) : ratio.toFixed(1);
}
