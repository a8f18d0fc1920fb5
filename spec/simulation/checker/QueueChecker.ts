import { RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { permitKey } from '../../../lib/protocol/lockKinds';
import type { Client, HeldLease, PendingCall } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import { areReadersAt, tokensAt } from '../server/MasterSet';
import type { Violations } from './Violations';

/**
 * Checks that the wait queues are fair while clients stall, crash and lose connections. A healthy waiter must neither
 * be blocked for long by an unresponsive one, nor be overtaken by one that arrived much later. The checks assume that
 * the masters have no faults.
 */
export class QueueChecker {
  /** Since when nothing has blocked each waiting call. */
  readonly #sinceMs = new Map<PendingCall, number>();
  /** Since when the process of each waiting call has been healthy. */
  readonly #healthySinceMs = new Map<PendingCall, number>();
  /** When each waiting reader was overtaken by a much later reader. */
  readonly #overtakenMs = new Map<PendingCall, number>();
  /**
   * When the process of each waiting call last held the same lock. Until then, the call was only in the local queue.
   */
  readonly #heldMs = new Map<PendingCall, number>();

  constructor(
    private readonly environment: Environment,
    private readonly network: Network,
    private readonly clients: readonly Client[],
    private readonly violations: Violations,
  ) {}

  afterEvent(): void {
    const { nowMs } = this.environment;
    const waits = this.clients.flatMap(({ calls }) => [...calls].filter(({ waitsFor }) => waitsFor !== null));
    const healthy = waits.filter(({ client }) => this.#isHealthy(client));
    for (const sinceMs of [this.#sinceMs, this.#healthySinceMs, this.#overtakenMs, this.#heldMs]) {
      for (const call of sinceMs.keys()) if (!healthy.includes(call)) sinceMs.delete(call);
    }
    for (const [call, overtakenMs] of this.#overtakenMs) {
      if (nowMs - overtakenMs > READER_GRACE_MS) this.#addOvertaken(call, 'a reader');
    }
    for (const call of healthy) {
      if (!this.#healthySinceMs.has(call)) this.#healthySinceMs.set(call, nowMs);
      if (this.#isHeldByOwnProcess(call)) this.#heldMs.set(call, nowMs);
      if (!isUnblocked(call, healthy)) {
        this.#sinceMs.delete(call);
        continue;
      }
      const sinceMs = this.#sinceMs.get(call) ?? nowMs;
      this.#sinceMs.set(call, sinceMs);
      if (nowMs - sinceMs <= MAX_MS) continue;
      const what = `${call.client.name}: ${call.name}, as ${call.lockKind}`;
      this.violations.add(
        'starved',
        `${what}, is still waiting although no live client has blocked it for ${MAX_MS} ms`,
      );
    }
  }

  /**
   * Checks that a grant does not overtake a much older waiter. Readers enter together in any order, so an overtaken
   * reader gets a moment to follow.
   */
  onGranted({ client, requestedKeys, requestedMs, lockKind }: HeldLease): void {
    for (const [call, healthyMs] of this.#healthySinceMs) {
      // Processes take turns, so a call's wait counts only from when its own process last held the lock.
      const sinceMs = call.client === client ? healthyMs : (this.#heldMs.get(call) ?? healthyMs);
      if (requestedMs - sinceMs <= MAX_MS || !call.waitsFor?.some((key) => requestedKeys.includes(key))) continue;
      if (lockKind !== 'reader' || call.lockKind !== 'reader') this.#addOvertaken(call, client.name);
      else if (!this.#overtakenMs.has(call)) this.#overtakenMs.set(call, this.environment.nowMs);
    }
  }

  #addOvertaken({ client, name, lockKind }: PendingCall, by: string): void {
    const what = `${client.name}: ${name}, as ${lockKind}`;
    this.violations.add(
      'starved',
      `${what}, is still waiting, and was overtaken by ${by}, which arrived over ${MAX_MS} ms later`,
    );
  }

  #isHeldByOwnProcess({ client, waitsFor, lockKind }: PendingCall): boolean {
    const same = client.leases.filter(
      (held) => held.lockKind === lockKind && held.requestedKeys.join() === waitsFor?.join(),
    );
    return same.some(({ lease }) => this.environment.readIn(client.process, () => lease.isValid()));
  }

  #isHealthy({ process, masters, isOpen }: Client): boolean {
    if (!isOpen || !process.isAlive || process.isStalled) return false;
    return masters.voters.every(({ server }) => {
      const link = this.network.link(process, server);
      return !link.isCut('request') && !link.isCut('reply');
    });
  }
}

/** Whether a call is blocked neither by a lock nor, if it is a reader, by a healthy waiting writer. */
function isUnblocked({ waitsFor, lockKind, client }: PendingCall, healthy: readonly PendingCall[]): boolean {
  const isFree = (key: string, isShared = false): boolean =>
    client.masters.voters.every(
      (voter) =>
        tokensAt(voter, key).every((token) => token.startsWith(RESERVED_PREFIX)) ||
        (isShared && areReadersAt(voter, key)),
    );
  const [key = ''] = waitsFor ?? [];
  if (lockKind === 'reader') {
    return isFree(key, true) && !healthy.some((call) => call.lockKind === 'exclusive' && call.waitsFor?.includes(key));
  }
  if (lockKind === 'exclusive') return waitsFor?.every((wantedKey) => isFree(wantedKey)) === true;
  return Array.from({ length: lockKind }, (_, index) => permitKey(key, index + 1)).some((permit) => isFree(permit));
}

/** An unresponsive writer blocks others for at most 6 s. The remainder allows for reconnecting after a cut. */
const MAX_MS = 9000;

/** Readers that enter together may be a few round trips apart. */
const READER_GRACE_MS = 100;
