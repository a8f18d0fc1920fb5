/**
 * `adoptLease`: takes over a lock that another lease has handed over. An adoption is an extension that also replaces
 * the lock's token with a new one, so that only one of several processes with the same hand-over can succeed.
 */
import type { AcquireSession } from '../../acquire/AcquireSession';
import type { ContextLike } from '../../contract/Context';
import { closedError, lockLostError } from '../../contract/errors';
import type { Lease } from '../../lease/Lease';
import type { LeaseHandover } from '../../lease/leaseData';
import type { LeasePolicy } from '../../lease/LeasePolicy';
import { lockNameOf } from '../../protocol/lockKinds';
import { lockNoQuorumError, toMasterReport } from '../../quorum/noQuorum';
import type { QuorumLock } from '../../quorum/QuorumLock';
import { withRoundCapacity } from '../../quorum/limits/RoundLimiter';
import { InFlight } from '../../runtime/InFlight';

export class Adoptions {
  /**
   * The adoptions that reached no quorum, by the token that was handed over. Some masters may have the new token
   * already, so a second try has to use the same one, or those masters would take the lock for another client's.
   */
  readonly #undecided = new Map<string, { readonly quorumLock: QuorumLock; readonly expiresAtMs: number }>();
  /** The adoptions that have not settled, which `close` waits for. */
  readonly inFlight = new InFlight();

  constructor(private readonly session: AcquireSession & { readonly isClosed: boolean }) {}

  /** @throws LOCK_LOST, NO_QUORUM, CLOSED */
  adopt(context: ContextLike, handover: LeaseHandover, policy: LeasePolicy): Promise<Lease> {
    const adopting = this.#adopt(context, handover, policy);
    this.inFlight.add(adopting);
    return adopting;
  }

  /** Releases the locks of the undecided adoptions, which nobody could try again after `close`. */
  releaseUndecided(): readonly Promise<unknown>[] {
    const { rounds } = this.session.masterSet;
    const releases = [...this.#undecided.values()].map(({ quorumLock }) => rounds.release(quorumLock));
    this.#undecided.clear();
    return releases;
  }

  async #adopt(context: ContextLike, handover: LeaseHandover, policy: LeasePolicy): Promise<Lease> {
    const { session } = this;
    const { rounds } = session.masterSet;
    const { keys, token, fencingToken } = handover;
    const ttlMs = Math.min(handover.ttl, policy.maxHoldMs);
    session.warnAboutTtl(context, ttlMs, keys);
    const longestTtlMs = Math.max(handover.ttl, handover.longestTtl);
    const quorumLock =
      this.#undecided.get(token)?.quorumLock ??
      rounds.adopt({ ...handover, keys: session.redisKeys(keys), longestTtlMs });
    this.#undecided.delete(token);

    const result = await withRoundCapacity(session.roundLimiter, () =>
      rounds.extend(quorumLock, ttlMs, 'no-lease', ttlMs),
    );
    switch (result.kind) {
      case 'extended': {
        if (session.phase !== 'open') {
          await rounds.release(quorumLock);
          throw closedError(context);
        }
        const grant = { quorumLock, validity: result.validity, fencingToken };
        const lease = session.createLease(context, keys.map(lockNameOf), grant, null, policy);
        // A master that missed the adoption may still have a longer TTL. The lease's expiry has to release the lock
        // there.
        if (ttlMs < quorumLock.longestTtlMs) lease.watchExpiry();
        return lease;
      }
      case 'extended-too-late':
      case 'lost':
        // A minority of the masters may still have the key, which no lease would ever release.
        void rounds.release(quorumLock);
        throw lockLostError(context, keys, 'it expired before adoptLease(), or another process has adopted it');
      case 'no-quorum':
        this.#rememberUndecided(token, quorumLock);
        throw lockNoQuorumError(context, 'adopt', keys, session.masterSet, result.masterVotes.map(toMasterReport));
    }
  }

  /**
   * An entry is dropped after twice the longest TTL, when the lock has expired even on a master that ran the call late.
   */
  #rememberUndecided(token: string, quorumLock: QuorumLock): void {
    const nowMs = performance.now();
    for (const [earlierToken, { expiresAtMs }] of this.#undecided) {
      // An outage can leave thousands of entries, so the search ends at the oldest one that is still needed.
      if (expiresAtMs >= nowMs) break;
      this.#undecided.delete(earlierToken);
    }
    this.#undecided.set(token, { quorumLock, expiresAtMs: nowMs + 2 * quorumLock.longestTtlMs });
  }
}
