/** Provokes each problem with a real lock, scrapes its metrics before and after, and lets promtool evaluate the rules. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { metrics } from '@opentelemetry/api';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { expect } from 'chai';
import { register } from 'prom-client';
import { stringify } from 'yaml';
import { counters } from '../../examples/prometheus/counters';
import { ErrorCode, RedisLock } from '../../lib';
import { instrumentLocks } from '../../lib/opentelemetry';
import { RedisServer } from '../support/RedisServer';
import { removeFolder } from '../support/removeFolder';
import { until } from '../support/until';
import { findProgram, ROOT } from './programs';

const RULES = join(ROOT, 'examples', 'prometheus', 'alerts.yml');

/** The value of each series, by its name and labels. */
type Scrape = ReadonlyMap<string, number>;

/** The scrapes of prom-client and of OpenTelemetry. The rules must work with either alone. */
type Scrapes = readonly [Scrape, Scrape];

function parseScrape(text: string): Scrape {
  const samples = [...text.matchAll(/^([^#\s].*) (\S+)$/gm)];
  return new Map(samples.map(([, series = '', value]) => [series, Number(value)]));
}

/**
 * A history of one scrape per minute: ten before a problem, and twenty after it. A series that did not exist before has no
 * samples there.
 *
 * @param isRecurring whether the series keep rising by the same amount every minute
 */
function history(before: Scrape, after: Scrape, isRecurring: boolean) {
  return [...after].map(([series, value]) => {
    const previous = before.get(series);
    const step = isRecurring ? Math.max(0, value - (previous ?? 0)) : 0;
    return { series, values: `${previous === undefined ? '_x10' : `${previous}+0x9`} ${value}+${step}x19` };
  });
}

/** @param firing for some minutes of the {@link history}, all alerts that must be firing */
function expectAlerts(before: Scrapes, after: Scrapes, firing: Record<number, string[]>, isRecurring = false): void {
  const tests = ([0, 1] as const).map((index) => ({
    name: index === 0 ? 'prom-client' : 'OpenTelemetry',
    interval: '1m',
    input_series: history(before[index], after[index], isRecurring),
    promql_expr_test: Object.entries({ 9: [], ...firing }).map(([minute, alerts]) => ({
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: alerts.map((alert: string) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
    })),
  }));
  const folder = mkdtempSync(join(tmpdir(), 'promtool-'));
  try {
    writeFileSync(join(folder, 'test.yml'), stringify({ rule_files: [RULES], tests }));
    promtool('test', 'rules', join(folder, 'test.yml'));
  } finally {
    removeFolder(folder);
  }
}

function promtool(...args: readonly string[]): void {
  const program = findProgram('promtool', 'promtool, or else prometheus');
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  expect(status, stdout + stderr).to.equal(0);
}

describe('examples/prometheus/alerts.yml on promtool', () => {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  const servers: RedisServer[] = [];
  let lock: RedisLock;

  before(() => {
    metrics.setGlobalMeterProvider(new MeterProvider({ readers: [exporter] }));
    instrumentLocks();
  });
  beforeEach(async () => {
    while (servers.length < 3) servers.push(await RedisServer.start());
    register.resetMetrics();
    const uris = servers.map(({ uri }) => uri);
    lock = new RedisLock(uris, { counters, node_timeout: 5000, connect_timeout: 5000, outage_timeout: 0 });
  });
  afterEach(async () => {
    await lock.close();
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });

  async function scrape(): Promise<Scrapes> {
    const { resourceMetrics } = await exporter.collect();
    return [parseScrape(await register.metrics()), parseScrape(new PrometheusSerializer().serialize(resourceMetrics))];
  }

  /** Opens the lock if necessary, and waits for the gauges, which counters.ts receives only every ten seconds. */
  async function scrapeWithVotes(votes: number): Promise<Scrapes> {
    await lock.open();
    await until(async () => (await scrape())[0].get('lock_values{name="redlock.votes"}') === votes, `${votes} votes`);
    return scrape();
  }

  const codeOf = (call: Promise<unknown>): Promise<unknown> => call.catch(({ code }: { code?: string }) => code);

  it('has valid rules', () => promtool('check', 'rules', RULES));

  // This comes before the other failures, because OpenTelemetry's counters last for the whole process.
  it('pages for a process that starts without a quorum', async () => {
    await Promise.all(servers.map((server) => server.kill()));
    const before = await scrape();

    expect(await codeOf(lock.mutex('orders/17').acquire())).to.equal(ErrorCode.NO_QUORUM);

    expectAlerts(before, await scrape(), { 10: ['RedlockCallsFailing'], 20: [] });
  });

  it('pages for the first lock that a process loses, and resolves later', async () => {
    const before = await scrapeWithVotes(3);
    const lease = await lock.mutex('orders/17').acquire();
    for (const server of servers) await server.command('SET', 'orders/17', 'another holder');

    expect(await codeOf(lease.extend(10_000))).to.equal(ErrorCode.LOCK_LOST);

    expectAlerts(before, await scrape(), { 10: ['RedlockLockLost'], 20: [] });
  });

  it('pages for a loss that is only noticed at the release', async () => {
    const before = await scrapeWithVotes(3);
    const lease = await lock.mutex('orders/17').acquire();
    for (const server of servers) await server.command('SET', 'orders/17', 'another holder');

    expect((await lease.release()).kind).to.equal('lost');

    expectAlerts(before, await scrape(), { 10: ['RedlockLockLost'], 20: [] });
  });

  it('opens a ticket when one master stays down, and pages when a second one fails', async () => {
    const before = await scrapeWithVotes(3);

    await servers[0]?.kill();
    expectAlerts(before, await scrapeWithVotes(2), { 14: [], 15: ['RedlockMasterNotReady'] });

    await servers[1]?.kill();
    expectAlerts(before, await scrapeWithVotes(1), { 11: ['RedlockNoQuorum'] });
  });

  it('opens a ticket when waits keep timing out, but not for a single burst', async () => {
    const before = await scrapeWithVotes(3);
    const mutex = lock.mutex('orders/17', { ttl: 50_000, timeout: 20 });
    for (const server of servers) await server.command('SET', 'orders/17', 'a stuck holder');

    for (let count = 0; count < 10; count++) expect(await codeOf(mutex.acquire())).to.equal(ErrorCode.LOCK_TIMEOUT);

    const after = await scrape();
    expectAlerts(before, after, { 11: [], 25: [] });
    expectAlerts(before, after, { 15: [], 25: ['RedlockWaitsTimingOut'] }, true);
  });
});
