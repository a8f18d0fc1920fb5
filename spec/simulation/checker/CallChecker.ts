import { RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { type Client, NODE_TIMEOUT_MS, type PendingCall } from '../Client';
import type { Environment } from '../environment/Environment';
import { CallbackError } from '../RecipeCalls';
import { tokensAt } from '../server/MasterSet';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';
import type { LockKind } from '../schedule/Schedule';

/**
 * Checks that every call settles within its time limit and fails only with a documented error. As long as there has
 * been no fault, it also checks that a quorum is available and that a waiter gets a free key promptly.
 */
export class CallChecker {
  /** When each set of keys that somebody waits for became free. */
  readonly #freeSinceMs = new Map<string, number>();

  constructor(
    private readonly environment: Environment,
    private readonly clients: readonly Client[],
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  afterEvent(): void {
    for (const { calls } of this.clients) for (const call of calls) this.#checkDuration(call);
    if (this.conditions.isFaultFree) this.#checkWaiting();
  }

  onFailed({ name }: Client, call: string, error: unknown): void {
    const { code, message } = error as { code?: unknown; message?: string };
    if (this.conditions.isFaultFree && code === 'NO_QUORUM') {
      this.violations.add('unavailable', `${name}: ${call}: ${String(error)}`);
    }
    if (DOCUMENTED_CODES.includes(code) || message === 'cancelled' || error instanceof CallbackError) return;
    this.violations.add('undocumented error', `${name}: ${call}: ${String((error as Error).stack)}`);
  }

  #checkDuration(call: PendingCall): void {
    const { client, name, startedMs, stalledMs, maxMs, replyTimeouts } = call;
    const { process } = client;
    if (!process.isAlive || process.isStalled) return;
    const durationMs = this.environment.nowMs - startedMs - (process.stalledMs - stalledMs);
    if (durationMs <= maxMs + replyTimeouts * (client.replyTimeoutMs - NODE_TIMEOUT_MS)) return;
    client.calls.delete(call);
    this.violations.add('late call', `${client.name}: ${name} has not settled after ${Math.round(durationMs)} ms`);
  }

  #checkWaiting(): void {
    const calls = this.clients.flatMap((client) => [...client.calls]);
    const forSeveral = calls.filter(({ waitsFor }) => waitsFor !== null && waitsFor.length > 1);
    const waitedMs = Math.max(0, ...forSeveral.map(({ startedMs }) => this.environment.nowMs - startedMs));
    const maxMs = MAX_GRANT_DELAY_MS + RESERVED_SHARE * waitedMs;
    const awaited = new Map(calls.map((call) => [(call.waitsFor ?? []).join(' and '), call]));
    for (const [names, { waitsFor, lockKind, client }] of awaited) {
      if (waitsFor === null || !waitsFor.every((key) => isFree(key, lockKind, client))) {
        this.#freeSinceMs.delete(names);
        continue;
      }
      const sinceMs = this.#freeSinceMs.get(names) ?? this.environment.nowMs;
      this.#freeSinceMs.set(names, sinceMs);
      if (this.environment.nowMs - sinceMs <= maxMs) continue;
      this.violations.add('slow grant', `a client waits for ${names}, which has been free for ${Math.round(maxMs)} ms`);
    }
    for (const names of this.#freeSinceMs.keys()) if (!awaited.has(names)) this.#freeSinceMs.delete(names);
  }
}

/** Whether a client could acquire a key. A key that is only reserved for a waiter counts as free. */
function isFree(key: string, lockKind: LockKind, { masters }: Pick<Client, 'masters'>): boolean {
  if (typeof lockKind === 'number') {
    const permits = Array.from({ length: lockKind }, (_, index) => permitKey(key, index + 1));
    return permits.some((permit) => isFree(permit, 'exclusive', { masters }));
  }
  return masters.voters.every((voter) => tokensAt(voter, key).every((token) => token.startsWith(RESERVED_PREFIX)));
}

/** The codes of all documented errors of the calls in a simulation. */
const DOCUMENTED_CODES: readonly unknown[] = [
  'CLOSED',
  'LOCK_LOST',
  'LOCK_TIMEOUT',
  'NOT_A_MASTER',
  'NOT_HELD',
  'NOT_OPENED',
  'NO_QUORUM',
  'STOPPED',
];

/** Without faults, a waiting client gets a free key within this time. */
const MAX_GRANT_DELAY_MS = 500;

/** A multi-key waiter may reserve free keys for this fraction of the time that it has waited. */
const RESERVED_SHARE = 0.5;
