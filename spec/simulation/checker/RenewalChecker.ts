import type { HeldLease } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import { areReadersAt, tokensAt } from '../server/MasterSet';
import type { Voter } from '../server/Voter';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';

/** Checks that leases are extended where a quorum holds their lock and can extend it. */
export class RenewalChecker {
  readonly #records = new WeakMap<HeldLease, ExtensionRecord>();

  constructor(
    private readonly environment: Environment,
    private readonly network: Network,
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  /** Looks at a valid lease. */
  look(held: HeldLease): void {
    const { sinceMs } = this.#recordOf(held);
    for (const voter of held.client.masters.voters) {
      if (!this.#canExtend(held, voter)) sinceMs.delete(voter);
      else if (!sinceMs.has(voter)) sinceMs.set(voter, this.environment.nowMs);
    }
  }

  /** A lease has ended. */
  onEnd(held: HeldLease, name: string): void {
    const { isRenewed, isExtended, isGivenUp } = held;
    if (!isRenewed || isExtended || isGivenUp) return;
    if (this.conditions.isFaultFree) this.violations.add('false loss', `${name} was not renewed, without a fault`);
    if (this.#isExtendable(held)) {
      this.violations.add('false loss', `${name} was not renewed, and a quorum could extend it`);
    }
  }

  /** An extension by the holder has failed. */
  onFailed(held: HeldLease, name: string, error: unknown): void {
    if ((error as { code?: unknown }).code !== 'NO_QUORUM' || !this.#isExtendable(held)) return;
    this.violations.add('no service', `${name} was not extended, and a quorum could extend it: ${String(error)}`);
  }

  /** Whether a quorum could extend the lease for long enough. */
  #isExtendable(held: HeldLease): boolean {
    const { masters, process } = held.client;
    if (held.ttlMs < SHORTEST_TTL_MS) return false;
    const latestMs = this.environment.nowMs - ENOUGH_MS;
    // After a restart or a reset, the client connects again.
    const able = masters.voters.filter((voter) => {
      const { server } = voter;
      const sinceMs = this.#recordOf(held).sinceMs.get(voter) ?? Infinity;
      return Math.max(sinceMs, server.startedMs, this.network.link(process, server).resetMs) <= latestMs;
    });
    // A clock that was set forward ends a lease early.
    return able.length >= masters.quorum && !process.machine.wasClockSet;
  }

  /** After a stop of its process, a lease gets the whole time again. */
  #recordOf(held: HeldLease): ExtensionRecord {
    const { stoppedMs } = held.client.process;
    const known = this.#records.get(held);
    if (known?.stoppedMs === stoppedMs) return known;
    const record = { stoppedMs, sinceMs: new Map<Voter, number>() };
    this.#records.set(held, record);
    return record;
  }

  #canExtend({ client, keys, token, lockKind }: HeldLease, voter: Voter): boolean {
    const { process } = client;
    const { server } = voter;
    const link = this.network.link(process, server);
    if (process.isStopped || !server.canExtend || link.isCut('request') || link.isCut('answer')) return false;
    if (lockKind === 'reader') {
      return keys.every((key) => areReadersAt(voter, key) && tokensAt(voter, key).includes(token ?? ''));
    }
    // With several tokens, nobody can tell which one is held.
    return keys.every((key) => tokensAt(voter, key).join() === token);
  }
}

interface ExtensionRecord {
  /** How long the process had been stopped before. */
  readonly stoppedMs: number;
  /** Since when each master could extend the lease without a break. */
  readonly sinceMs: Map<Voter, number>;
}

/** Twice `node_timeout`. The library warns of a shorter one, which may end while one master is slow to answer. */
const SHORTEST_TTL_MS = 1000;

/** Enough for a client to connect to slow masters again, and to renew a lease. */
const ENOUGH_MS = 2500;
