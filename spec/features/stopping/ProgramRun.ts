/** Runs a drawn program, and records for each call what has happened to it and how it has ended. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isRefusal, type Lease, type Locker, type LockerOptions, oncePer, type RedisLock } from '../../../lib';
import { LONG } from '../../support/until';
import type { Call, Program } from './drawnCalls';

export const BUSY_KEY = 'busy';
export const RESULT = 'the result';

type Event = 'shutdown' | 'loss';

const REASONS: Readonly<Record<Program['reason'], () => unknown>> = {
  'the default': () => undefined,
  'a timeout': () => new DOMException('The operation was aborted due to timeout', 'TimeoutError'),
  'an Error': () => new Error('a deployment'),
  'a string': () => 'SIGTERM',
};

/** What a call knows of the one around it. */
interface Caller {
  readonly lease: Lease;
  readonly kind: Call['lock'];
  readonly key: string;
  /** The lease that has acquired the lock. */
  readonly root: Lease;
  /** The events that have reached the call through `stopOn`, according to the manual. */
  readonly stops: () => readonly Event[];
}

export interface CallRecord {
  readonly call: Call;
  readonly key: string;
  readonly reenters: boolean;
  readonly wasStoppedAtStart: boolean;
  readonly stops: readonly Event[];
  readonly isLost: boolean;
  readonly reason: Program['reason'];
  /** Whether the callback has thrown the shutdown's reason itself, and whether the call has. */
  readonly threwReason: { readonly callback: boolean; readonly call: boolean };
  readonly callback: 'not started' | 'returned' | 'threw its abort' | 'threw an inner error';
  readonly outcome: PromiseSettledResult<unknown>;
  /** These are read at once, because they change when the error leaves an enclosing callback. */
  readonly error: (Record<'name' | 'code' | 'status' | 'result' | 'key', unknown> & { isRefusal: boolean }) | null;
  /** Whether another host would skip the job now. Null for other methods. */
  readonly countsAsRun: boolean | null;
}

let keyCount = 0;

function lockerOf(host: RedisLock, kind: Call['lock'], key: string, options: LockerOptions = {}): Locker {
  if (kind === 'permit') return host.semaphore(key, 2, options);
  if (kind === 'read' || kind === 'write') return host.readWriteLock(key, options)[kind];
  return host.mutex(kind === 'list' ? [key, `${key}/second`] : key, options);
}

async function start(locker: Locker, { method }: Call, work: (lease: Lease) => Promise<string>): Promise<unknown> {
  if (method === 'withLock') return await locker.withLock(work);
  if (method !== 'acquire') return await oncePer(locker, LONG, work, { retry: method === 'job with retry' });
  await using lease = await locker.acquire();
  return await work(lease);
}

function describeError(error: unknown): CallRecord['error'] {
  const { name, code, status, result, details } = error as Record<string, unknown> & { details?: { key?: unknown } };
  return { name, code, status, result, key: details?.key, isRefusal: isRefusal(error) };
}

export class ProgramRun {
  readonly records: CallRecord[] = [];
  readonly shutdown = new AbortController();
  readonly #holders: Caller[] = [];
  #stepCount = 0;

  constructor(
    private readonly program: Program,
    private readonly lock: RedisLock,
    private readonly otherHost: RedisLock,
  ) {}

  async run(): Promise<void> {
    await Promise.allSettled([this.#call(this.program.call, null)]);
  }

  async #call(call: Call, caller: Caller | null): Promise<void> {
    const isJob = call.method.startsWith('job');
    const parent = call.lock === 'enclosing' && !isJob && caller?.kind !== 'permit' ? caller : null;
    const kind = parent?.kind ?? call.lock;
    const key = parent?.key ?? (kind === 'busy' && !isJob ? BUSY_KEY : `key/${(keyCount += 1)}`);
    const sources = call.stopOn?.filter((name) => name === 'shutdown' || caller !== null) ?? null;
    const stops = (): readonly Event[] => this.#stopsOf(sources, caller, parent);
    const options: LockerOptions = {
      stopOn: sources?.map((name) => (name === 'outer' && caller ? caller.lease.signal : this.shutdown.signal)),
      within: parent?.lease,
      timeout: key === BUSY_KEY ? 0 : LONG,
    };

    const state: { callback: CallRecord['callback']; root?: Lease; thrown?: unknown } = { callback: 'not started' };
    const work = async (lease: Lease): Promise<string> => {
      state.root = parent?.root ?? lease;
      const self = { lease, kind, key, root: state.root, stops };
      this.#holders.push(self);
      try {
        for (const step of call.steps) {
          state.callback = 'threw its abort';
          if (await this.#givesUp(call, lease)) break;
          state.callback = 'threw an inner error';
          await this.#takeStep(call, step, self);
        }
      } catch (error) {
        state.thrown = error;
        throw error;
      } finally {
        this.#holders.pop();
      }
      state.callback = 'returned';
      return RESULT;
    };

    const wasStoppedAtStart = stops().length > 0;
    const [outcome] = await Promise.allSettled([start(lockerOf(this.lock, kind, key, options), call, work)]);
    const isReason = (error: unknown): boolean => error !== undefined && error === this.shutdown.signal.reason;
    this.records.push({
      call,
      key: kind === 'list' ? `${key},${key}/second` : key,
      reenters: parent !== null,
      wasStoppedAtStart,
      stops: stops(),
      isLost: ((state.root ?? parent?.root)?.error ?? null) !== null,
      reason: this.program.reason,
      threwReason: {
        callback: isReason(state.thrown),
        call: outcome.status === 'rejected' && isReason(outcome.reason),
      },
      callback: state.callback,
      outcome,
      error: outcome.status === 'rejected' ? describeError(outcome.reason) : null,
      // A semaphore has a run marker for each permit, so the other host would simply take the second.
      countsAsRun: isJob && kind !== 'permit' ? await this.#isSkipped(lockerOf(this.otherHost, kind, key)) : null,
    });
    if (outcome.status === 'rejected') throw outcome.reason;
  }

  #stopsOf(sources: Call['stopOn'], caller: Caller | null, parent: Caller | null): readonly Event[] {
    if (sources?.length === 0) return [];
    const events: Event[] = [...(parent?.stops() ?? [])];
    if (sources?.includes('shutdown') && this.shutdown.signal.aborted) events.push('shutdown');
    if (sources?.includes('outer') && caller !== null) {
      events.push(...caller.stops());
      if (caller.root.error !== null) events.push('loss');
    }
    return events;
  }

  async #givesUp({ habit }: Call, lease: Lease): Promise<boolean> {
    if (habit === 'logs its signal') void lease.signal.aborted;
    if (habit === 'throws the reason') lease.signal.throwIfAborted();
    if (habit === 'throws an AbortError') await nextTurn(null, { signal: lease.signal });
    if (habit === 'returns at the shutdown') return this.shutdown.signal.aborted;
    return habit === 'returns at its signal' && lease.signal.aborted;
  }

  async #takeStep({ skipsRefusals }: Call, step: Call | null, self: Caller): Promise<void> {
    const { shutdownAtStep, reason, lossAtStep, victim } = this.program;
    const number = this.#stepCount++;
    if (number === shutdownAtStep) this.shutdown.abort(REASONS[reason]());
    if (number === lossAtStep) await this.#lose(this.#holders[victim] ?? self);
    try {
      if (step !== null) await this.#call(step, self);
    } catch (error) {
      if (!skipsRefusals || !isRefusal(error)) throw error;
    }
  }

  /** The extension makes the holder notice at once. */
  async #lose({ key, root }: Caller): Promise<void> {
    await this.otherHost.forceRelease(root.permit === undefined ? key : `${key} redlock:place:${root.permit}`);
    await Promise.allSettled([root.extend(LONG)]);
  }

  async #isSkipped(locker: Locker): Promise<boolean> {
    return (await oncePer(locker, LONG, () => 'ran')) === null;
  }
}
