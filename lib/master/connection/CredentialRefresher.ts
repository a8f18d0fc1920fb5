/**
 * Reloads credentials that can change while the lock is open. Cloud providers issue short-lived tokens as passwords,
 * and close a connection when its token expires. Reconnecting with the same token would then fail.
 */

import type { Redis } from 'ioredis';
import type { EndpointCredentials, MasterEndpoint } from '../../config/MasterEndpoint';
import { settlesWithin } from '../../runtime/sleep';
import { setCredentials } from './redisOptions';

/** A reload that has been pending for this long is considered hung, and no longer prevents another one. */
const HUNG_RELOAD_MS = 10_000;

/** Updates the credentials of one ioredis client before it reconnects. */
export class CredentialRefresher {
  /** Set only after a server has seen the credentials, so that retries during an outage do not flood their source. */
  #isStale = false;
  #reloading: Promise<void> | null = null;
  #reloadStartedMs = 0;

  /** @param credentialsName which credentials this client uses: those of the master or those of the Sentinels */
  constructor(
    private readonly redis: Redis,
    private readonly credentialsName: keyof EndpointCredentials,
  ) {
    redis.on('ready', () => this.markStale());
  }

  /** Makes the next connection reload the credentials. Called when a server has accepted or rejected them. */
  markStale(): void {
    this.#isStale = true;
  }

  /**
   * Reloads stale credentials. If that takes longer than `timeoutMs`, the connection goes ahead with the previous ones,
   * which may still be valid. Never rejects.
   */
  async refresh(timeoutMs: number): Promise<void> {
    const nowMs = performance.now();
    const mayReload = this.#reloading === null || nowMs - this.#reloadStartedMs > HUNG_RELOAD_MS;
    const reload = this.#currentSource();
    if (this.#isStale && mayReload && reload !== null) {
      this.#reloadStartedMs = nowMs;
      this.#reloading = this.#reload(reload);
    }
    this.#isStale = false;

    const remainingMs = this.#reloadStartedMs + timeoutMs - nowMs;
    if (this.#reloading === null || remainingMs <= 0) return;
    if (await settlesWithin(this.#reloading, remainingMs)) this.#reloading = null;
  }

  /** Discovery may give the client another endpoint, so the source is kept in its options, beside the address. */
  #currentSource(): MasterEndpoint['reloadCredentials'] {
    return (this.redis.options as Pick<MasterEndpoint, 'reloadCredentials'>).reloadCredentials;
  }

  async #reload(reload: () => Promise<EndpointCredentials>): Promise<void> {
    try {
      const reloaded = await reload();
      // If the endpoint has changed in the meantime, these may be the credentials of another server.
      if (reload === this.#currentSource()) setCredentials(this.redis, reloaded[this.credentialsName]);
    } catch {
      // The previous credentials stay in use. The reload itself has warned of its failure.
    }
  }
}
