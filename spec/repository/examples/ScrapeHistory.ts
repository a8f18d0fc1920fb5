/** Records real scrapes as the history of a Prometheus server, and lets promtool evaluate the alert rules on it. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { stringify } from 'yaml';
import { removeFolder } from '../../support/removeFolder';
import { findProgram, ROOT } from './programs';

export const RULES = join(ROOT, 'examples', 'prometheus', 'alerts.yml');

/** How often Prometheus scrapes, and evaluates the rules. */
const INTERVAL_S = 15;

/** The series that count events. Pip.Services marks none, so those that the rules read are named. */
const COUNTER = /^(lock_events|\w+_total|redlock_(failed|lost|gone|timed_out))\b/;

/** The value of each series, by its name and labels. */
type Scrape = ReadonlyMap<string, number>;

export function promtool(...args: readonly string[]): void {
  const program = findProgram('promtool', 'promtool, or else prometheus');
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  expect(status, stdout + stderr).to.equal(0);
}

export class ScrapeHistory {
  readonly #scrapes: Scrape[] = [];

  constructor(
    readonly name: string,
    private readonly scrape: () => Promise<string>,
  ) {}

  /**
   * Scrapes once, and records the result as if nothing changed for a while.
   *
   * @param isRecurring whether the counters go on rising, each minute by as much as they rose since the previous scrape
   */
  async record(seconds: number, isRecurring: boolean): Promise<void> {
    const samples = [...(await this.scrape()).matchAll(/^([^#\s].*) (\S+)$/gm)];
    const previous = this.#scrapes.at(-1);
    for (let elapsed = 0; elapsed < seconds; elapsed += INTERVAL_S) {
      const values = samples.map(([, series = '', text]): [string, number] => {
        const isRising = isRecurring && COUNTER.test(series);
        const step = isRising ? Number(text) - (previous?.get(series) ?? 0) : 0;
        return [series, Number(text) + step * Math.floor(elapsed / 60)];
      });
      this.#scrapes.push(new Map(values));
    }
  }

  /** A test for promtool: exactly the alerts `ever` fire at some time, and exactly `atEnd` are firing at the last scrape. */
  toTest(ever: readonly string[], atEnd: readonly string[]): object {
    const names = new Set(this.#scrapes.flatMap((scrape) => [...scrape.keys()]));
    const check = (selector: string, alerts: readonly string[]): object => ({
      expr: `group by (alertname) (${selector})`,
      eval_time: `${(this.#scrapes.length - 1) * INTERVAL_S}s`,
      exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
    });
    return {
      name: this.name,
      interval: `${INTERVAL_S}s`,
      input_series: [...names].map((series) => ({
        series,
        values: this.#scrapes.map((scrape) => scrape.get(series) ?? 'stale').join(' '),
      })),
      promql_expr_test: [
        check('max_over_time(ALERTS{alertstate="firing"}[1d])', ever),
        check('ALERTS{alertstate="firing"}', atEnd),
      ],
    };
  }
}

/** Fails unless the rules pass these results of {@link ScrapeHistory.toTest}. */
export function testRules(tests: readonly object[]): void {
  const folder = mkdtempSync(join(tmpdir(), 'promtool-'));
  try {
    const file = join(folder, 'test.yml');
    writeFileSync(file, stringify({ rule_files: [RULES], evaluation_interval: `${INTERVAL_S}s`, tests }));
    promtool('test', 'rules', file);
  } finally {
    removeFolder(folder);
  }
}
