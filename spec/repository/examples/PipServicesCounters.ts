/**
 * Stands in for `PrometheusCounters` of pip-services4-prometheus-node, on which this package does not depend. It publishes
 * each value under its name in lower case, with underscores for the dots, and without a suffix or a label for the master.
 */
export class PipServicesCounters {
  readonly #values = new Map<string, number>();

  increment(name: string, count: number): void {
    this.#values.set(name, (this.#values.get(name) ?? 0) + count);
  }

  last(name: string, value: number): void {
    this.#values.set(name, value);
  }

  scrape(): string {
    const lineOf = ([name, value]: [string, number]): string =>
      `${name.toLowerCase().replaceAll('.', '_')}{source="shop"} ${value}\n`;
    return [...this.#values].map(lineOf).join('');
  }
}
