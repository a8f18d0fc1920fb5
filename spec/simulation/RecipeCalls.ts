import {
  campaign,
  type CancelSignal,
  isLockError,
  isRefusal,
  oncePer,
  type SingleFlight,
  singleFlight,
} from '../../lib';
import type { Checker } from './checker/Checker';
import { type Client, NODE_TIMEOUT_MS, OPEN_MS, stopSignalAfter } from './Client';
import type { Environment } from './environment/Environment';
import {
  type Candidacy,
  type CriticalSection,
  type FlightRequest,
  LEADER_KEY,
  type PeriodicJob,
  SECTION_KEY,
} from './schedule/Schedule';

/**
 * Plays the application code that uses `withLock`, `oncePer`, `campaign` and `singleFlight`, and reports what its
 * callbacks experience to the checkers. Each method that takes a client must be called in that client's process.
 */
export class RecipeCalls {
  readonly #candidates = new Set<Candidate>();
  /** The cache that all hosts share. It never fails. */
  readonly #cache = new Map<string, { readonly value: string; readonly expiresMs: number }>();
  /** The `singleFlight` functions of each client, by their options. */
  readonly #flights = new WeakMap<Client, Map<string, SingleFlight>>();
  /** The keys for which a computation has returned nothing. */
  readonly #emptyKeys = new Set<string>();

  constructor(
    private readonly environment: Environment,
    private readonly checker: Checker,
  ) {}

  /** The campaigns that have not been stopped. */
  get candidates(): readonly Candidate[] {
    return [...this.#candidates].filter(({ client, isStopped }) => client.process.isAlive && !isStopped());
  }

  runWithLock(client: Client, { ttlMs, timeoutMs, workMs, stopAfterMs }: CriticalSection): void {
    const { exclusiveWork, violations } = this.checker;
    const key = client.fullKey(SECTION_KEY);
    const stopOn = stopSignalAfter(stopAfterMs);
    const options = { ttl: ttlMs, timeout: timeoutMs, stopOn };
    const mutex = client.lock.mutex(client.application.keyHead + SECTION_KEY, options);
    let hasStarted = false;
    const work = async ({ signal }: { readonly signal: CancelSignal }): Promise<boolean> => {
      hasStarted = true;
      await sleep(workMs, signal).finally(exclusiveWork.onStart({ client, key, signal, kind: 'two holders' }));
      return stopOn?.aborted === true;
    };
    const name = `withLock ${key}`;
    client.call({ name, maxMs: timeoutMs + workMs + overheadMs(client) }, async () => {
      try {
        const wasStopped = await mutex.withLock(work);
        if (wasStopped) violations.add('missed stop', `${client.name}: ${name} has succeeded after its stop`);
      } catch (error) {
        const isMisjudged = isRefusal(error) === hasStarted && !isLockError(error, 'LOCK_LOST');
        if (isMisjudged) violations.add('false refusal', `${client.name}: ${name}: ${String(error)}`);
        throw error;
      }
    });
  }

  runOncePer(client: Client, job: PeriodicJob): void {
    const { periodMs, isRetried, ttlMs, workMs, isFailing } = job;
    const { exclusiveWork, periods, progress, skips } = this.checker;
    // All hosts of a job agree on its period and on `retry`.
    const name = `${isRetried ? 'retried' : 'job'}-${periodMs}`;
    const key = client.fullKey(name);
    const maxWaitMs = Math.min(periodMs, BRIEF_OUTAGE_MS + 0.1 * periodMs);
    client.call({ name: `oncePer ${key}`, maxMs: maxWaitMs + overheadMs(client) }, async (call) => {
      const observer = periods.onCalled(client, key, job);
      const onSettled = skips.onCalled(client, key);
      const endWait = isRetried ? progress.onWaiting({ client, key, kind: 'skipped job' }) : () => {};
      const work = async ({ signal }: { readonly signal: CancelSignal }): Promise<string> => {
        endWait();
        observer.onStarted();
        // With `retry`, the job may have to wait for the masters again, to record its success.
        call.maxMs += workMs + (isRetried ? maxWaitMs : 0);
        const endWork = exclusiveWork.onStart({ client, key, signal, kind: 'repeated job', mustReadSignal: true });
        await sleep(workMs).finally(endWork);
        if (isFailing) throw new CallbackError();
        observer.onFinished();
        return 'done';
      };
      const mutex = client.lock.mutex(client.application.keyHead + name, { ttl: ttlMs });
      let wasSkipped = false;
      try {
        wasSkipped = (await oncePer(mutex, periodMs, work, { retry: isRetried })) === null;
      } finally {
        endWait();
        onSettled(wasSkipped);
        observer.onSettled();
      }
      observer.onResolved();
    });
  }

  runCampaign(client: Client, { ttlMs, failsAfterMs }: Candidacy): void {
    const { exclusiveWork, progress, violations } = this.checker;
    const key = client.fullKey(LEADER_KEY);
    // A `close` that is still waiting for holders stops a new campaign too, unless `open` has been called since.
    const { pastCloseCount } = client;
    client.call({ name: `campaign ${key}`, maxMs: Infinity, isCancellable: true }, async ({ cancel }) => {
      const isStopped = (): boolean => cancel.signal.aborted || client.closeCount > pastCloseCount;
      const candidate = { client, cancel, isStopped, isLeading: false };
      let endWait = progress.onWaiting({ client, key, kind: 'no leader' });
      const lead = async ({ signal }: { readonly signal: CancelSignal }): Promise<void> => {
        endWait();
        const endWork = exclusiveWork.onStart({ client, key, signal, kind: 'two leaders' });
        candidate.isLeading = true;
        await sleep(failsAfterMs ?? Infinity, signal);
        candidate.isLeading = false;
        endWork();
        if (!signal.aborted) throw new CallbackError();
        endWait = progress.onWaiting({ client, key, kind: 'no leader' });
      };
      this.#candidates.add(candidate);
      try {
        await campaign(client.lock.mutex(client.application.keyHead + LEADER_KEY, { ttl: ttlMs }), lead, cancel.signal);
        if (!isStopped()) violations.add('no leader', `the campaign of ${client.name} ended by itself`);
      } catch (error) {
        // A campaign waits out every outage. It is refused only on a lock that is closed or cannot be configured.
        if (!(error instanceof CallbackError) && !CAMPAIGN_CODES.includes((error as { code?: unknown }).code)) {
          violations.add('no leader', `the campaign of ${client.name} failed: ${String(error)}`);
        }
      } finally {
        endWait();
        this.#candidates.delete(candidate);
      }
    });
  }

  runFlight(client: Client, request: FlightRequest): void {
    const { timeoutMs, workMs } = request;
    const { exclusiveWork, progress, violations } = this.checker;
    const name = client.fullKey(request.key);
    const key = `${name}/flight`;
    const maxMs = timeoutMs + overheadMs(client);
    client.call({ name: `flight ${name}, timeout ${timeoutMs} ms`, maxMs, isCancellable: true }, async (call) => {
      const endWait = progress.onWaiting({ client, key, kind: 'stuck flight' });
      const compute = async (signal: CancelSignal): Promise<string | null> => {
        endWait();
        // The timeout does not limit the call's own computation.
        call.maxMs += workMs;
        const endWork = exclusiveWork.onStart({ client, key, signal, kind: 'two computations', mustReadSignal: true });
        await sleep(workMs).finally(endWork);
        return this.#finishComputation(name, request);
      };
      const flight = { get: () => this.#read(name), compute, timeout: timeoutMs, signal: call.cancel.signal };
      const value = await this.#flightOf(client, request)(client.application.keyHead + request.key, flight).finally(
        endWait,
      );
      if (value === valueOf(name) || (value === null && this.#emptyKeys.has(name))) return;
      violations.add('wrong value', `the flight of ${client.name} for ${name} returned ${String(value)}`);
    });
  }

  #flightOf(client: Client, { ttlMs, maxHoldMs }: FlightRequest): SingleFlight {
    const flights = this.#flights.get(client) ?? new Map<string, SingleFlight>();
    const id = `${ttlMs} ${maxHoldMs}`;
    const flight = flights.get(id) ?? singleFlight(client.lock, { ttl: ttlMs, maxHold: maxHoldMs });
    this.#flights.set(client, flights.set(id, flight));
    return flight;
  }

  async #read(name: string): Promise<string | null> {
    const entry = this.#cache.get(name);
    const value = entry !== undefined && entry.expiresMs > this.environment.nowMs ? entry.value : null;
    await sleep(CACHE_LATENCY_MS);
    return value;
  }

  #finishComputation(name: string, { outcome }: FlightRequest): string | null {
    if (outcome === 'error') throw new CallbackError();
    if (outcome === 'nothing') {
      this.#emptyKeys.add(name);
      return null;
    }
    this.#cache.set(name, { value: valueOf(name), expiresMs: this.environment.nowMs + CACHE_TTL_MS });
    return valueOf(name);
  }
}

/** A process that runs for leader. */
export interface Candidate {
  readonly client: Client;
  readonly cancel: AbortController;
  /** Whether the campaign has been cancelled, or its lock closed. */
  readonly isStopped: () => boolean;
  readonly isLeading: boolean;
}

/** The error that a callback throws on purpose. */
export class CallbackError extends Error {}

const valueOf = (name: string): string => `the value of ${name}`;

/** Resolves after a time, or as soon as the signal fires. */
function sleep(ms: number, signal?: CancelSignal): Promise<void> {
  return new Promise((resolve) => {
    if (ms !== Infinity) setTimeout(resolve, ms);
    if (signal?.aborted === true) resolve();
    signal?.addEventListener('abort', () => resolve());
  });
}

const CAMPAIGN_CODES: readonly unknown[] = ['NOT_OPENED', 'NOT_A_MASTER'];

/**
 * During an outage, a job keeps trying for this long and for a tenth of its period. No job with `retry` has a longer
 * period in a schedule.
 */
const BRIEF_OUTAGE_MS = 30_000;

/** The time that a call may need beyond its wait: to open the lock, for its last attempts, and for the releases. */
function overheadMs({ isOpen }: Client): number {
  return (isOpen ? 0 : OPEN_MS) + 8 * NODE_TIMEOUT_MS;
}

const CACHE_LATENCY_MS = 1;

/** Short enough that a schedule needs several computations. */
const CACHE_TTL_MS = 1500;
