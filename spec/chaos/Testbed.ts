/**
 * The processes of a chaos run: the masters, the workers, and a separate link for each pair of worker and master, so
 * that a single worker can be partitioned.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Master } from '../support/Master';
import { startMasters } from '../support/masters';
import { minorityOf, type Action, type Scenario, type Step } from './Action';
import { nowMs } from './clock';
import { FaultyMaster, PERSISTENT_ARGS } from './FaultyMaster';
import type { History, Leftover } from './checker';
import { Link } from './Link';
import type { Timing } from './messages';
import { Outages } from './Outages';
import { WorkerProcess } from './WorkerProcess';

/** A lock that expires within this time does not count as orphaned. */
const SETTLING_MS = 300;
/** A limit on closing the links, because Node sometimes emits no event for a socket that is reset while closing. */
const CLOSING_MS = 2000;

export class Testbed {
  readonly #masters: readonly FaultyMaster[];
  readonly #ended: WorkerProcess[] = [];
  #workers: WorkerProcess[] = [];
  /** The number of planned data losses that were skipped because too many masters were still recovering. */
  #skippedLosses = 0;
  readonly #outages = new Outages();

  private constructor(
    private readonly scenario: Scenario,
    private readonly timing: Timing,
    private readonly folder: string,
    private readonly servers: readonly Master[],
    /** Indexed by worker, then by master. */
    private readonly links: readonly (readonly Link[])[],
  ) {
    this.#masters = servers.map((server, index) => new FaultyMaster(index, server));
  }

  /**
   * Starts the masters, links and workers, and waits until every worker has opened its RedisLock.
   *
   * @param folder where the logs are written
   */
  static async start(scenario: Scenario, timing: Timing, folder: string): Promise<Testbed> {
    const servers = await startMasters(scenario.masters, { args: PERSISTENT_ARGS });
    const links: Link[][] = [];
    const testbed = new Testbed(scenario, timing, folder, servers, links);
    try {
      for (let worker = 0; worker < scenario.workers; worker++) {
        const workerLinks: Link[] = [];
        links.push(workerLinks);
        for (const server of servers) workerLinks.push(await Link.start(server));
      }
      testbed.#workers = links.map((_, worker) => testbed.#spawn(worker, 1));
      await Promise.all(testbed.#workers.map((worker) => worker.opened));
      return testbed;
    } catch (error) {
      await testbed.end();
      throw error;
    }
  }

  get skippedLosses(): number {
    return this.#skippedLosses;
  }

  /** The periods in which masters were unreachable. */
  get outages(): History['outages'] {
    return this.#outages.ended;
  }

  /** Runs each step at its scheduled time. A slow step delays only later steps on the same master. */
  async play(steps: readonly Step[], durationMs: number): Promise<void> {
    const fromMs = nowMs();
    const failed = new AbortController();
    const acts: Promise<void>[] = [];
    const waitUntil = (atMs: number): Promise<void> =>
      sleep(Math.max(0, fromMs + atMs - nowMs()), undefined, { signal: failed.signal }).catch(() => {});
    for (const { atMs, action } of steps) {
      await waitUntil(atMs);
      if (failed.signal.aborted) break;
      acts.push(this.#perform(atMs, action).catch((error: unknown) => failed.abort(error)));
    }
    await waitUntil(durationMs);
    await Promise.all(acts);
    failed.signal.throwIfAborted();
  }

  /** Removes every fault. */
  async endFaults(): Promise<void> {
    for (const worker of this.#workers) worker.resume();
    await Promise.all([
      ...this.links.flat().map((link) => link.setFault({ kind: 'pass' })),
      ...this.#masters.map((master) => master.endFaults()),
    ]);
    this.#outages.endAll(nowMs());
  }

  /** Waits until every worker can use every master. Resolves to the names of the workers that still cannot. */
  async awaitRecovery(withinMs: number): Promise<readonly string[]> {
    for (const worker of this.#workers) worker.requestRecoveryReport();
    await within(withinMs, Promise.all(this.#workers.map((worker) => worker.recovered)));
    return this.#workers.filter((worker) => !worker.hasRecovered).map((worker) => worker.name);
  }

  /** Tells every worker to close its RedisLock and exit. */
  async stopWorkers(withinMs: number): Promise<void> {
    const workers = this.#workers;
    await Promise.all(workers.map((worker) => worker.stop(withinMs)));
    this.#workers = [];
    this.#ended.push(...workers);
  }

  /** The records of the workers that have exited. */
  records(): History['workers'] {
    return this.#ended.map((worker) => worker.record());
  }

  /** The locks that remain on the masters and do not expire soon. */
  async leftovers(): Promise<readonly Leftover[]> {
    await sleep(SETTLING_MS);
    return (await Promise.all(this.#masters.map((master) => master.locks()))).flat();
  }

  /** Stops everything that was started, whatever state it is in. */
  async end(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.kill()));
    await Promise.all(this.servers.map((server) => server.stop()));
    await within(CLOSING_MS, Promise.all(this.links.flat().map((link) => link.close())));
  }

  async #perform(plannedMs: number, action: Action): Promise<void> {
    const atMs = nowMs();
    this.#outages.begin(action, atMs);
    const isAsPlanned = await this.#act(action);
    this.#outages.end(action, nowMs());
    // Log each action on the same clock as the workers' logs, so that a violation can be traced to its cause.
    const line = JSON.stringify({ plannedMs, atMs, doneMs: nowMs(), ...action, isAsPlanned });
    appendFileSync(join(this.folder, 'actions.log'), `${line}\n`);
  }

  async #act(action: Action): Promise<boolean> {
    switch (action.on) {
      case 'master': {
        const master = this.#masters[action.master];
        return master?.act(action.act, () => this.#mayLoseData([master], minorityOf(this.scenario.masters))) ?? false;
      }
      case 'masters': {
        const masters = this.#masters.filter((_, index) => action.masters.includes(index));
        if (!(await this.#mayLoseData(masters, masters.length))) return false;
        const act = action.act === 'flush' ? 'flush' : 'start-empty';
        await Promise.all(masters.map((master) => master.act(act, () => Promise.resolve(true))));
        return true;
      }
      case 'link':
        await this.links[action.worker]?.[action.master]?.setFault(action.fault);
        return true;
      case 'worker':
        if (action.act === 'replace') await this.#replace(action.worker);
        else this.#workers[action.worker]?.[action.act]();
        return true;
    }
  }

  async #replace(worker: number): Promise<void> {
    const previous = this.#workers[worker];
    if (previous === undefined) return;
    const generation = this.#ended.filter((ended) => ended.index === worker).length + 2;
    await previous.kill();
    this.#ended.push(previous);
    this.#workers[worker] = this.#spawn(worker, generation);
  }

  #spawn(worker: number, generation: number): WorkerProcess {
    const name = `${worker}.${generation}`;
    const links = this.links[worker] ?? [];
    return new WorkerProcess(worker, {
      name,
      seed: this.scenario.seed,
      log: join(this.folder, `worker-${name}.log`),
      connections: this.servers.map(({ port }) => ({ host: '127.0.0.1', port })),
      routes: Object.fromEntries(this.servers.map(({ port }, master) => [port, links[master]?.port ?? port])),
      timing: this.timing,
    });
  }

  /**
   * The schedule leaves time for a recovery between two data losses. If the machine is too slow for that, this check
   * skips the next loss, which would otherwise break the library's assumptions.
   *
   * @param maxWithoutData how many masters may be without their data, including `masters`
   */
  async #mayLoseData(masters: readonly FaultyMaster[], maxWithoutData: number): Promise<boolean> {
    if (this.timing.restartGuardMs === 0) return true;
    const peers = this.#masters.filter((peer) => !masters.includes(peer));
    const withoutData = (await Promise.all(peers.map((peer) => peer.hasLostData()))).filter(Boolean);
    const isAllowed = withoutData.length + masters.length <= maxWithoutData;
    if (!isAllowed) this.#skippedLosses += 1;
    return isAllowed;
  }
}

/** Waits for `promise`, but no longer than `limitMs`. */
async function within(limitMs: number, promise: Promise<unknown>): Promise<void> {
  const done = new AbortController();
  const timeout = sleep(limitMs, undefined, { signal: done.signal }).catch(() => {});
  await Promise.race([promise, timeout]).finally(() => done.abort());
}
