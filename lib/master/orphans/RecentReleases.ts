/**
 * Remembers the locks that one master has released in the last few seconds.
 *
 * A failover promotes a replica while the previous primary still accepts writes, whether Sentinels, a DNS name or a
 * proxy lead to it. A release that the previous primary confirms after that never reaches the new one, where the key
 * would stay taken for the rest of its TTL, and from where a recovery could copy it to other masters. So the recent
 * releases are repeated on the new primary.
 */

import type { MasterEndpoint } from '../../config/MasterEndpoint';
import type { ServerInfo } from '../../protocol/ServerInfo';
import type { OrphanSource } from './OrphanedLocks';

export type ReleaseHost = { readonly endpoint: MasterEndpoint; readonly server: ServerInfo | null };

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
  #previous: OrphanSource[] = [];
  #current: OrphanSource[] = [];
  #currentSinceMs = -Infinity;

  constructor(private readonly master: ReleaseHost) {}

  add(source: OrphanSource, nowMs: number): void {
    const maxSize = this.#isReplicated() ? MAX_GENERATION_SIZE : MAX_UNREPLICATED_GENERATION_SIZE;
    if (nowMs - this.#currentSinceMs >= RETENTION_MS || this.#current.length >= maxSize) {
      this.#previous = this.#current;
      this.#current = [];
      this.#currentSinceMs = nowMs;
    }
    this.#current.push(source);
  }

  /** Returns the remembered locks, and forgets them. */
  takeAll(): readonly OrphanSource[] {
    return [...this.#previous.splice(0), ...this.#current.splice(0)];
  }

  /** A server that has been promoted usually gets its replica only after our handshake. */
  #isReplicated(): boolean {
    const { endpoint, server } = this.master;
    return endpoint.target.kind === 'sentinel' || server?.hasReplicas === true || (server?.promotedFrom ?? '') !== '';
  }
}
