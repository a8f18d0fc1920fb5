/**
 * Remembers the locks that one master has released in the last few seconds.
 *
 * A failover promotes a replica while the previous primary still accepts writes, whether Sentinels, a DNS name or a
 * proxy lead to it. A release that the previous primary confirms after that never reaches the new one, where the key
 * would stay taken for the rest of its TTL, and from where a recovery could copy it to other masters. So the recent
 * releases are repeated on the new primary.
 */

import type { Master } from '../master/Master';
import type { QuorumLock } from './QuorumLock';

/**
 * Sentinel takes about 1 s to notice a promotion, and polling takes another second to notice the Sentinel's verdict.
 */
const RETENTION_MS = 5_000;

/** The new master does not vote until it has repeated the releases, so their number is limited. */
const MAX_GENERATION_SIZE = 5_000;

/**
 * The limit for a server without a known replica. It is not zero, because a provider may add a replica just before a
 * planned failover. It is low, because keeping thousands of locks slows down the garbage collector.
 */
const MAX_UNREPLICATED_GENERATION_SIZE = 100;

/** Keeps two generations and drops the older one as a whole, so that recording a release needs no timer or search. */
export class RecentReleases {
  #previous: QuorumLock[] = [];
  #current: QuorumLock[] = [];
  #currentSinceMs = -Infinity;

  constructor(private readonly master: Pick<Master, 'isBehindSentinels' | 'server'>) {}

  add(quorumLock: QuorumLock, nowMs: number): void {
    const maxSize = this.#isReplicated() ? MAX_GENERATION_SIZE : MAX_UNREPLICATED_GENERATION_SIZE;
    if (nowMs - this.#currentSinceMs >= RETENTION_MS || this.#current.length >= maxSize) {
      this.#previous = this.#current;
      this.#current = [];
      this.#currentSinceMs = nowMs;
    }
    this.#current.push(quorumLock);
  }

  /** Returns the remembered locks, and forgets them. */
  takeAll(): readonly QuorumLock[] {
    return [...this.#previous.splice(0), ...this.#current.splice(0)];
  }

  /** A server that has been promoted usually gets its replica only after our handshake. */
  #isReplicated(): boolean {
    const { isBehindSentinels, server } = this.master;
    return isBehindSentinels || server?.hasReplicas === true || (server?.promotedFrom ?? '') !== '';
  }
}
