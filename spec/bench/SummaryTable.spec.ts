import { expect } from 'chai';
import type { Competitor } from './messages';
import { SummaryTable } from './SummaryTable';

describe("The benchmark's table", () => {
  type Scores = Partial<Record<Competitor, number>>;

  /** The cells for the two peers, if this library scores 100 in each run, and the other sides as given. */
  function ratioCells(scenario: Parameters<SummaryTable['record']>[0], ...runs: readonly Scores[]): readonly string[] {
    const table = new SummaryTable();
    for (const scores of runs) {
      const sides = Object.entries({ 'this library': 100, ...scores });
      const figures = sides.map(([name, value]) => ({ name, value, ratio: NaN, rounds: [value] }));
      table.record(scenario, 1, figures);
    }
    const cells = table.toMarkdown().split('\n').at(-1)?.split('|') ?? [];
    return cells.slice(4, -1).map((cell) => cell.trim());
  }

  const redlockRuns = (...values: readonly number[]): Scores[] => values.map((value) => ({ 'redlock alone': value }));

  it('gives ratios to one decimal place, with their range if the runs differ', () => {
    expect(ratioCells('handOver', ...redlockRuns(85, 76, 70))).to.eql(['1.3 (1.2 to 1.4)', '']);
    expect(ratioCells('handOver', ...redlockRuns(78, 76, 75))).to.eql(['1.3', '']);
  });

  it('does not round a small ratio to zero', () => {
    expect(ratioCells('busyKeyMeanWait', { 'redis-semaphore': 2400 })).to.eql(['', '0.04']);
    expect(ratioCells('busyKeyMeanWait', { 'redis-semaphore': 24_000 })).to.eql(['', '0.004']);
  });

  const BOTH_CONFIGURATIONS: Scores = {
    'redlock alone': 125,
    'redlock auto-pipelined': 50,
    'redis-semaphore': 40,
    'redis-semaphore auto-pipelined': 200,
  };

  it("compares a rate with each peer's higher one, and marks that of an auto-pipelined side", () => {
    expect(ratioCells('busyProduction', BOTH_CONFIGURATIONS)).to.eql(['0.8', '0.5†']);
    expect(ratioCells('busyKeyServed', BOTH_CONFIGURATIONS)).to.eql(['0.8', '0.5†']);
  });

  it("compares a time with each peer's lower one", () => {
    expect(ratioCells('busyServiceCpu', BOTH_CONFIGURATIONS)).to.eql(['2.0†', '2.5']);
    expect(ratioCells('busyKeyMeanWait', BOTH_CONFIGURATIONS)).to.eql(['2.0†', '2.5']);
  });

  it('chooses one configuration for all runs, by its median', () => {
    const runs = [50, 125, 200].map((rate) => ({ 'redlock alone': 100, 'redlock auto-pipelined': rate }));

    expect(ratioCells('busyService', ...runs)).to.eql(['0.8 (0.5 to 2.0)†', '']);
  });
});
