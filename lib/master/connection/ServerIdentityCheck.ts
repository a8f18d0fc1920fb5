/**
 * Makes scripts check that the server behind a connection is still the one that the handshake saw.
 *
 * A proxy can switch to a promoted replica without closing our connection. That replica may lack recent locks, but has
 * a copy of the guard record, so the admission proof alone would pass. Its replication id differs, however.
 */

/**
 * How long a successful check is trusted. The check runs INFO, which adds about a fifth to the cost of a script, so a
 * busy connection does not repeat it for every call. A failover can go unnoticed for calls made within this window.
 */
const TRUSTED_MS = 5;

/**
 * A connection with many callers repeats the check this often, so that the trust is renewed before it runs out.
 * Otherwise every call of a batch would run INFO, because none of them can rely on a check that has not been answered
 * yet.
 */
const RENEWAL_INTERVAL_MS = 1;

export class ServerIdentityCheck {
  #replicationId = '';
  /** When the latest script that compares the replication id was sent, on the monotonic clock. */
  #sentAtMs = -Infinity;
  /** When the latest script that compared the replication id was answered, on the monotonic clock. */
  verifiedAtMs = -Infinity;

  /** Sets the id to expect. The next vote compares it, because the admission in between may take a long time. */
  reset(replicationId: string): void {
    this.#replicationId = replicationId;
    this.verifiedAtMs = -Infinity;
  }

  /** Returns the admission proof for the next script, with the replication id appended if a check is due. */
  extendProof(proof: string, hasManyCallers: boolean): string {
    if (proof === '' || this.#replicationId === '') return proof;
    const nowMs = performance.now();
    const isTrusted = nowMs - this.verifiedAtMs < TRUSTED_MS;
    const isRenewalDue = hasManyCallers && nowMs - this.#sentAtMs >= RENEWAL_INTERVAL_MS;
    if (isTrusted && !isRenewalDue) return proof;
    this.#sentAtMs = nowMs;
    return proof + this.#replicationId;
  }
}
