/**
 * The workload of `npm run chaos -- --crowd`: many clients request the same shared locks at the same moment, each with
 * its own latency to each master. It checks that every permit is granted, and never one too many.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisLock, type Locker } from '../../../lib';
import type { Master } from '../../support/Master';
import { TcpProxy } from '../../support/TcpProxy';
import { Random } from '../../support/Random';
import { HolderCounter } from './HolderCounter';

const CLIENTS = 20;
const PERMITS = 5;
/** The share of clients that write in the mixed phase. */
const WRITER_SHARE = 0.25;
/** The maximum latency between a client and a master. */
const MAX_LATENCY_MS = 6;
const MAX_WORK_MS = 4;
/** Long enough that no lock expires and no caller times out, unless a lock is stuck. */
const TTL_MS = 300_000;
const TIMEOUT_MS = 100_000;
/** Without outages, this timeout keeps a slow process from mistaking a healthy master for an unresponsive one. */
const LONG_TIMEOUT_MS = 30_000;
const NODE_TIMEOUT_MS = 1000;

export class Crowd {
  /** A description of each violation. */
  readonly violations: string[] = [];
  /** The duration of each round. */
  readonly roundTimesMs: number[] = [];
  readonly #clients: readonly RedisLock[];
  readonly #random: Random;

  private constructor(
    private readonly proxies: readonly TcpProxy[],
    seed: number,
    hasOutages: boolean,
  ) {
    this.#random = new Random(seed, 'crowd');
    const connections = proxies.map(({ port }) => ({ host: '127.0.0.1', port }));
    const node_timeout = hasOutages ? NODE_TIMEOUT_MS : LONG_TIMEOUT_MS;
    this.#clients = Array.from({ length: CLIENTS }, () => {
      const lock = new RedisLock();
      lock.configure({
        connections,
        options: { node_timeout, connect_timeout: LONG_TIMEOUT_MS, restart_guard: TTL_MS },
      });
      return lock;
    });
  }

  /** @param hasOutages whether masters will fail during the run */
  static async start(masters: readonly Master[], seed: number, hasOutages: boolean): Promise<Crowd> {
    const proxies = await Promise.all(masters.map(({ host, port }) => TcpProxy.start(port, host)));
    const crowd = new Crowd(proxies, seed, hasOutages);
    await Promise.all(crowd.#clients.map((lock) => lock.open(null)));
    return crowd;
  }

  /** Every client acquires a permit of a semaphore, then a read lock, and then either a read lock or the write lock. */
  async round(): Promise<void> {
    const startedMs = performance.now();
    for (const proxy of this.proxies) proxy.delayEach(() => this.#random.next() * MAX_LATENCY_MS);
    await this.#fill('permits', PERMITS, (lock) => lock.semaphore('reports', PERMITS));
    await this.#fill('read locks', CLIENTS, (lock) => lock.readWriteLock('prices').read);
    await this.#readAndWrite();
    this.roundTimesMs.push(performance.now() - startedMs);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((lock) => lock.close(null)));
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
  }

  /**
   * Each holder waits until the lock is at capacity, and then a little longer so that an excess holder would be seen.
   */
  async #fill(name: string, capacity: number, lockerOf: (lock: RedisLock) => Locker): Promise<void> {
    const counter = new HolderCounter(capacity, CLIENTS);
    await Promise.all(this.#clients.map((lock) => this.#hold(counter, lockerOf(lock), 1, () => counter.full())));
    if (counter.peak !== capacity) this.violations.push(`${counter.peak} of ${capacity} ${name} were held at once`);
  }

  async #readAndWrite(): Promise<void> {
    const counter = new HolderCounter(CLIENTS, CLIENTS);
    const holders = this.#clients.map((lock) => {
      const { read, write } = lock.readWriteLock('prices');
      return this.#random.chance(WRITER_SHARE)
        ? this.#hold(counter, write, CLIENTS, async () => {})
        : this.#hold(counter, read, 1, async () => {});
    });
    await Promise.all(holders);
    if (counter.peak > CLIENTS) this.violations.push('a writer held the lock at the same time as another client');
  }

  async #hold(counter: HolderCounter, locker: Locker, weight: number, callback: () => Promise<void>): Promise<void> {
    const workMs = this.#random.next() * MAX_WORK_MS;
    let heldWeight = 0;
    try {
      const lease = await locker.acquire({ ttl: TTL_MS, timeout: TIMEOUT_MS });
      counter.enter((heldWeight = weight));
      await callback();
      await sleep(workMs);
      if (lease.signal.aborted) this.violations.push(`a holder has lost its lock: ${String(lease.signal.reason)}`);
      counter.leave(heldWeight);
      heldWeight = 0;
      await lease.release();
    } catch (error) {
      this.violations.push(String(error));
      counter.leave(heldWeight);
    }
  }
}
