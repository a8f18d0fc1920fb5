/**
 * Takes `redlock` and the drop-in class through the same outages, side by side, with the clients that applications have. A cell
 * is one call with one kind of client and one retry setting. It fails if `redlock` succeeds and the class does not, or if the
 * class waits where `redlock` gives up.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { Settings } from '../../../lib/redlock';
import { until } from '../../support/until';
import {
  CALLS,
  Host,
  RETRY_FOREVER,
  type Call,
  type ClientOptions,
  type LibraryName,
  type Outcome,
  type RunningCall,
} from './Host';
import { crashBehindSentinel, cutOffTwoOfThree, onServers, type Outage } from './outages';

type Retries = Readonly<Record<string, Partial<Settings>>>;
/** Kinds of client, each with the retry settings that it is tried with. */
type Clients = Readonly<Record<string, readonly [ClientOptions, Retries]>>;

const ONCE = { retryCount: 0 };
const USUAL: Retries = { 'no retries': ONCE, 'default retries': {} };
const FEW: Retries = { 'no retries': ONCE, 'two retries': { retryCount: 2 } };
const NO_QUEUE = { enableOfflineQueue: false };
const UNLIMITED = { maxRetriesPerRequest: null, retryStrategy: () => 50 };

/** With these, `redlock` rides out several seconds. */
const PATIENT: Clients = {
  'default clients': [{}, USUAL],
  'maxRetriesPerRequest: null': [{ maxRetriesPerRequest: null }, USUAL],
  lazyConnect: [{ lazyConnect: true }, USUAL],
  // Each of the 11 attempts of `redlock` lasts for two reconnections.
  'maxRetriesPerRequest: 1': [{ maxRetriesPerRequest: 1, retryStrategy: () => 700 }, { 'default retries': {} }],
  'no offline queue': [NO_QUEUE, { 'many retries': { retryCount: 75 } }],
};

const WITH_TIMEOUT: Clients = { commandTimeout: [{ commandTimeout: 1_000 }, FEW] };

/** With these, `redlock` soon gives up on a server that is down. */
const FAIL_FAST: Clients = {
  'no offline queue': [NO_QUEUE, USUAL],
  'maxRetriesPerRequest: 1': [{ maxRetriesPerRequest: 1, retryStrategy: () => 50 }, FEW],
  'no retryStrategy': [{ retryStrategy: null }, USUAL],
  ...WITH_TIMEOUT,
};

interface Cell {
  readonly clients: string;
  readonly title: string;
  readonly begin: Readonly<Record<LibraryName, () => RunningCall>>;
}

let outage: Outage;
let hosts: Host[] = [];

async function startHost(library: LibraryName, options: ClientOptions): Promise<Host> {
  const host = new Host(library, outage.addresses, options);
  hosts.push(host);
  await host.warmUp();
  return host;
}

async function stopAll(): Promise<void> {
  await Promise.all(hosts.map((host) => host.close()));
  hosts = [];
  await outage.stop();
}

async function prepareCells(kinds: Clients, calls: Readonly<Record<string, Call>> = CALLS): Promise<Cell[]> {
  const cells: Cell[] = [];
  for (const [clients, [options, retries]] of Object.entries(kinds)) {
    const [before, after] = await Promise.all([startHost('redlock', options), startHost('this library', options)]);
    for (const [retriesName, settings] of Object.entries(retries)) {
      for (const [callName, call] of Object.entries(calls)) {
        const begin = {
          redlock: await before.prepare(call, settings),
          'this library': await after.prepare(call, settings),
        };
        cells.push({ clients, title: `${callName} with ${retriesName}`, begin });
      }
    }
  }
  return cells;
}

const beginAll = (cells: readonly Cell[], library: LibraryName): RunningCall[] =>
  cells.map(({ begin }) => begin[library]());
const allSettled = (calls: readonly RunningCall[]): Promise<unknown> => Promise.all(calls.map((call) => call.settled));

/**
 * Prepares a call of the class that waits, and gives up a few seconds before the limit of 15 s. A call that outlasts this marker
 * is on its way to that limit.
 */
async function prepareMarker(): Promise<() => RunningCall> {
  const host = await startHost('this library', UNLIMITED);
  const acquireWhenOpen: Call = (program, key) =>
    CALLS.release(program, `${key}/first`).then(() => CALLS.acquire(program, key));
  return host.prepare(acquireWhenOpen, { ...ONCE, options: { outage_timeout: 12_000 } });
}

/** @param play returns the outcomes of the cells with `redlock`, and with the class */
function compare(
  startOutage: () => Promise<Outage>,
  kinds: Clients,
  expected: Outcome,
  play: (cells: readonly Cell[]) => Promise<readonly (readonly RunningCall[])[]>,
): void {
  let cells: readonly Cell[] = [];
  let outcomes: readonly (readonly Outcome[])[] = [];

  before(async () => {
    outage = await startOutage();
    cells = await prepareCells(kinds);
    outcomes = (await play(cells)).map((calls) => calls.map(({ outcome }) => outcome));
  });
  after(stopAll);

  for (const kind of Object.keys(kinds)) {
    it(`${expected} like redlock, with ${kind}`, () => {
      const [before, after] = outcomes.map((list) =>
        cells.flatMap(({ clients, title }, index) => (clients === kind ? [`${title} ${list[index]}`] : [])),
      );
      const wanted = cells.filter(({ clients }) => clients === kind).map(({ title }) => `${title} ${expected}`);
      // If its clients return one after the other, `redlock` can be refused by the keys of its own earlier attempts, or miss
      // those that it has deleted. So it is certain to ride out the outage only in an extension.
      const certain = expected === 'succeeds' ? wanted.filter((cell) => cell.startsWith('extend')) : wanted;

      expect(before, 'redlock').to.include.members(certain);
      expect(after, 'the class').to.eql(wanted);
    });
  }
}

/** The outage ends only when the default retries are used up, so that they alone cannot carry a call through it. */
async function outlastRetries(cells: readonly Cell[]): Promise<RunningCall[][]> {
  await outage.begin();
  const calls = [beginAll(cells, 'redlock'), beginAll(cells, 'this library')];
  await sleep(3_000);
  await outage.end();
  await allSettled(calls.flat());
  return calls;
}

/** The outage does not end. */
async function neverEnd(cells: readonly Cell[]): Promise<RunningCall[][]> {
  const beginMarker = await prepareMarker();
  await outage.begin();
  // Even a client without a queue keeps a command that it wrote just before it noticed the outage.
  const hasNoticed = ({ clients }: Host): boolean =>
    2 * clients.filter(({ status }) => status === 'ready').length < clients.length;
  await until(() => outage.isSilent === true || hosts.every(hasNoticed), 'the clients have noticed the outage');
  const [before, after] = [beginAll(cells, 'redlock'), beginAll(cells, 'this library')];
  await Promise.all([allSettled(before), Promise.race([allSettled(after), beginMarker().settled])]);
  return [before, after];
}

describe('The drop-in class beside redlock', () => {
  const DOWN = {
    'the only server is down': () => onServers(1, 'kill', 'start'),
    'two of three servers are cut off': cutOffTwoOfThree,
    'the master of a Sentinel group has crashed': crashBehindSentinel,
  };
  for (const [title, startOutage] of Object.entries(DOWN)) {
    describe(`when ${title} for a while`, () => compare(startOutage, PATIENT, 'succeeds', outlastRetries));
    describe(`when ${title} for good`, () => compare(startOutage, FAIL_FAST, 'gives up', neverEnd));
  }

  const hangTwoOfThree = (): Promise<Outage> => onServers(3, 'pause', 'resume');
  describe('when two of three servers hang for a while', () =>
    compare(hangTwoOfThree, PATIENT, 'succeeds', outlastRetries));
  describe('when two of three servers hang for good', () =>
    compare(hangTwoOfThree, WITH_TIMEOUT, 'gives up', neverEnd));
});

describe('The drop-in class deliberately differs from redlock', () => {
  /** Begins the outage, and one call with each library. */
  async function beginBoth(options: ClientOptions, call: Call): Promise<readonly [RunningCall, RunningCall]> {
    const [{ begin }] = (await prepareCells({ clients: [options, { once: ONCE }] }, { call })) as [Cell];
    await outage.begin();
    return [begin.redlock(), begin['this library']()];
  }

  afterEach(stopAll);

  it('in giving up after 15 s', async () => {
    outage = await onServers(1, 'kill', 'start');
    const [before, after] = await beginBoth(UNLIMITED, CALLS.acquire);
    await after.settled;
    await outage.end();
    await before.settled;

    expect([before.outcome, after.outcome]).to.eql(['succeeds', 'gives up']);
  });

  it('in giving up an extension when the lock expires', async () => {
    outage = await onServers(1, 'kill', 'start');
    const beginMarker = await prepareMarker();
    const [before, after] = await beginBoth(UNLIMITED, async (program, key) => {
      const lock = await program.acquire([key], 5_000, RETRY_FOREVER);
      return () => lock.extend(5_000);
    });
    await Promise.race([after.settled, beginMarker().settled]);

    expect([before.outcome, after.outcome]).to.eql(['waits', 'gives up']);
  });

  it('in waiting for a single server that hangs', async () => {
    outage = await onServers(1, 'pause', 'resume');
    const [before, after] = await beginBoth({ commandTimeout: 1_000 }, CALLS.acquire);
    await before.settled;
    await outage.end();
    await after.settled;

    expect([before.outcome, after.outcome]).to.eql(['gives up', 'succeeds']);
  });

  it('in waiting for its first connection', async () => {
    outage = await onServers(1, 'kill', 'start');
    await outage.begin();
    hosts = [new Host('redlock', outage.addresses, NO_QUEUE), new Host('this library', outage.addresses, NO_QUEUE)];
    const settings = { ...ONCE, options: { connect_timeout: 60_000 } };
    const prepared = await Promise.all(hosts.map((host) => host.prepare(CALLS.acquire, settings)));
    const [before, after] = prepared.map((begin) => begin()) as [RunningCall, RunningCall];
    await before.settled;
    await outage.end();
    await after.settled;

    expect([before.outcome, after.outcome]).to.eql(['gives up', 'succeeds']);
  });

  it('in a quarantine after two of three servers have lost their data', async () => {
    outage = await onServers(3, 'kill', 'restartEmpty');
    const [before, after] = await beginBoth(UNLIMITED, CALLS.acquire);
    await outage.end();
    await allSettled([before, after]);

    expect([before.outcome, after.outcome]).to.eql(['succeeds', 'gives up']);
  });
});
