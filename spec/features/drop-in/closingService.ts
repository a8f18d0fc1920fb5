/**
 * A service that closes its clients during an outage, while an `acquire` and a `release` are waiting on each of them. It has one
 * client for each kind and each way to close it. It never calls `process.exit`, so it exits only if nothing is left open.
 *
 * Its arguments are the name of a client package, and the {@link Ports} as JSON. It sends `ready`, expects a message once the
 * servers are down, and then sends its {@link Report}.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster, Redis } from 'ioredis';
import Redlock from '../../../lib/redlock';
import { LONG, PATIENT_MS, until } from '../../support/until';
import { classesOf } from './queueingClients';

export type Ports = Readonly<Record<'server' | 'sentinel' | 'cluster', number>>;

/** For each kind of client and way to close it, the outcomes of its calls before and after it was closed. */
export type Report = Record<string, Readonly<Record<'before' | 'after', Outcomes>>>;
type Outcomes = Partial<Record<'acquire' | 'release' | 'close', string>>;
type Client = Redis | Cluster;

const [packageName = '', portsJson = ''] = process.argv.slice(2);
const ports = JSON.parse(portsJson) as Ports;
const classes = classesOf(packageName);
const host = '127.0.0.1';

/** With this setting, no client gives up by itself, so only closing it can end a wait early. */
const UNLIMITED = { maxRetriesPerRequest: null };
const standalone = (options: object = {}): Client =>
  new classes.Redis({ host, port: ports.server, ...UNLIMITED, ...options });

/** If `ioredis` 4 is closed during a periodic refresh of the slots, it goes on refreshing for ever, even without any lock. */
const cluster = (): Client =>
  new classes.Cluster([{ host, port: ports.cluster }], { slotsRefreshTimeout: LONG, slotsRefreshInterval: 10 * LONG });

interface Kind {
  readonly create: () => Client;
  /** The hash tags of the resources that are locked together. By default they are in two slots, which needs no plain keys. */
  readonly tags?: readonly string[];
  readonly options?: object;
}

const KINDS: Readonly<Record<string, Kind>> = {
  standalone: { create: standalone },
  enableAutoPipelining: { create: () => standalone({ enableAutoPipelining: true }) },
  lazyConnect: { create: () => standalone({ lazyConnect: true }) },
  Sentinel: {
    create: () => new classes.Redis({ sentinels: [{ host, port: ports.sentinel }], name: 'locks', ...UNLIMITED }),
  },
  Cluster: { create: cluster },
  // A release deletes its plain key through the client. Except in `ioredis` 6, a client that is closed meanwhile never settles that
  // command, so the release ends only when the command times out.
  'Cluster with a plain key': { create: cluster, tags: ['a'], options: { outage_timeout: 6_000 } },
};

const WAYS: Readonly<Record<string, (client: Client, redlock: Redlock) => Promise<unknown>>> = {
  'client.quit()': (client) => client.quit(),
  'client.disconnect()': async (client) => client.disconnect(),
  'redlock.quit()': (_client, redlock) => redlock.quit(),
};

/** Takes a lock through a new client while the servers are up. */
async function prepare(name: string, { create, tags = ['a', 'b'], options = {} }: Kind) {
  const client = create();
  client.on('error', () => {});
  await until(() => /ready|wait/.test(client.status), `the client has connected: ${name}`, PATIENT_MS);
  const redlock = new Redlock([client], { retryCount: 0, options: { connect_timeout: LONG, ...options } });
  const resources = tags.map((tag) => `{${tag}}${packageName}/${name}`);
  const lock = await redlock.acquire(resources, 10 * LONG, { retryCount: -1 });
  const outcomes: Outcomes = {};
  const track = (call: keyof Outcomes, promise: Promise<unknown>): Promise<unknown> => {
    outcomes[call] = 'waits';
    return promise.then(
      () => (outcomes[call] = 'resolved'),
      (error: Error) => (outcomes[call] = error.name),
    );
  };
  const begin = (): Promise<unknown> =>
    Promise.all([track('acquire', redlock.acquire(['other'], LONG)), track('release', lock.release())]);
  return { name, client, redlock, outcomes, track, begin, hasOwnLimit: 'outage_timeout' in options };
}

async function run(): Promise<void> {
  const marker = await prepare('marker', { create: standalone });
  const cases = await Promise.all(
    Object.entries(KINDS).flatMap(([kindName, kind]) =>
      Object.entries(WAYS).map(async ([way, close]) => ({ ...(await prepare(`${kindName}, ${way}`, kind)), close })),
    ),
  );
  process.send?.('ready');
  await once(process, 'message');

  // The marker's client stays open, so its calls wait for the full 15 s. A call that outlasts them was not ended by the closing.
  const markerSettled = marker.begin();
  await sleep(1_000);
  const calls = cases.map(({ begin }) => begin());
  await sleep(1_000);
  const before = cases.map(({ outcomes }) => ({ ...outcomes }));
  const closings = cases.map(({ client, redlock, track, close }) => track('close', close(client, redlock)));
  await Promise.race([Promise.all([...calls, ...closings]), markerSettled]);
  await Promise.all(calls.filter((_call, index) => cases[index]?.hasOwnLimit));
  const report: Report = Object.fromEntries(
    cases.map(({ name, outcomes }, index) => [name, { before: before[index] ?? {}, after: outcomes }]),
  );
  marker.client.disconnect();
  process.send?.(report, () => process.disconnect?.());
}

void run();
