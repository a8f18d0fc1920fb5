/**
 * The lease of a `Redlock` on a Redis Cluster, which consists of two parts. The quorum lock excludes every host that
 * runs this library, and the plain keys (see `PlainKeys.ts`) exclude hosts that still run the `redlock` package.
 *
 * The quorum lock is always acquired and extended first, and released last. Hosts that run this library therefore queue
 * for the quorum lock, and compete for the plain keys only with `redlock`. The lease is valid while both parts are.
 */
import { healthOf, type OpenLock } from '../api/addOns';
import type { CancelSignal } from '../contract/CancelSignal';
import { lockLostError } from '../contract/errors';
import type { Lease } from '../lease/Lease';
import type { ReleaseOutcome } from '../lease/leaseData';
import { abortOnRead, onLeaseEnd } from '../lease/leaseSignal';
import type { Renewable } from '../lease/Renewer';
import { leasesWithSharedToken } from '../lease/sharedTokens';
import { ExpiryTimer } from '../runtime/ExpiryTimer';
import { withTimeout } from '../runtime/sleep';
import { Stopwatch, systemClock } from '../runtime/Stopwatch';
import type { PlainKeySet } from './PlainKeyQuorum';
import { PlainKeyError, type WriteResult } from './PlainKeys';

const PLAIN_KEY_TAKEN = 'its key on the cluster was lost, and another client has locked it since';
const PLAIN_KEY_EXPIRED = 'its key on the cluster expired before it could be renewed';

/** A quorum lock together with its plain keys. `Redlock.using` has the session's `Renewer` renew it like any lease. */
export class ClusterLease implements Renewable {
  /** How much longer the plain keys are certain to exist, in ms. There is no limit until they are first written. */
  #plainRemainingMs: () => number = () => Infinity;
  /** Extensions run one at a time, so that both parts end up with the TTL of the same one. */
  #lastExtension: Promise<unknown> = Promise.resolve();
  /** Whether a write with a shorter TTL is unconfirmed, so that the plain keys may still have their longer one. */
  #isShortening = false;
  #isRenewing = false;
  #expiry: ExpiryTimer | null = null;
  #isReleased = false;
  readonly #controller = new AbortController();

  /** @param longestTtlMs the longest TTL that the plain keys have been given; Infinity if it is unknown */
  constructor(
    private readonly session: OpenLock,
    private readonly quorumLease: Lease,
    private readonly plainKeys: PlainKeySet,
    private longestTtlMs = 0,
  ) {}

  /** Fires when either part is lost, once {@link watchExpiry} has been called. */
  get signal(): CancelSignal {
    return this.#controller.signal;
  }

  /** How much longer both parts are certain to be held, in ms. */
  remaining(): number {
    return Math.max(0, Math.min(this.quorumLease.remaining(), this.#plainRemainingMs()));
  }

  isValid(): boolean {
    return this.remaining() > 0;
  }

  /**
   * Writes the plain keys after the quorum lock was acquired or extended by `ttlMs`.
   *
   * @throws PlainKeyError if the outcome is unknown
   */
  async writePlainKeys(ttlMs: number): Promise<WriteResult> {
    const stopwatch = new Stopwatch(systemClock);
    const validityMs = healthOf(this.session).rounds.validityMs(ttlMs);
    this.#isShortening ||= validityMs < this.#plainRemainingMs();
    this.longestTtlMs = Math.max(this.longestTtlMs, ttlMs);
    const expiry = { ttlMs, maxReplacedMs: this.#isShortening ? this.longestTtlMs : ttlMs };
    // A write with a shorter TTL may run although its reply is lost, so the validity shrinks before it is sent.
    const meanwhileMs = Math.min(this.#plainRemainingMs(), validityMs);
    this.#plainRemainingMs = () => meanwhileMs - stopwatch.elapsedMs();
    const result = await this.plainKeys.write(expiry, () => this.quorumLease.isValid());
    this.#isShortening = false;
    // A late reply must not revive the lease, because another host may have held the plain keys in between.
    if (result !== 'contended' && this.isValid()) this.#plainRemainingMs = () => validityMs - stopwatch.elapsedMs();
    return result;
  }

  /**
   * Extends both parts to `ttlMs` from now.
   *
   * @throws PlainKeyError if the plain keys are unreachable. The lease stays valid for now, and the call may be
   *   repeated
   * @throws LOCK_LOST, NO_QUORUM, NOT_HELD, CLOSED or BAD_TTL, like the extension of any lease
   */
  extend(ttlMs: number): Promise<void> {
    const extension = this.#lastExtension.then(async () => {
      await this.quorumLease.extend(ttlMs);
      const result = await this.writePlainKeys(ttlMs).finally(() => this.#expiry?.start());
      // The program has released the lock meanwhile, which is no loss.
      if (this.#isReleased) return;
      if (result === 'contended') throw this.#lose(PLAIN_KEY_TAKEN);
      if (!this.isValid()) throw this.#lose(PLAIN_KEY_EXPIRED);
    });
    this.#lastExtension = extension.catch(() => {});
    return extension;
  }

  /**
   * Releases both parts. The plain keys go first, so that the waiter who gets the quorum lock finds them free. If their
   * node is unreachable, the quorum lock is released once the deletion has timed out. A plain key that is left behind
   * blocks hosts that run `redlock` until it expires. Hosts that run this library overwrite it (see `PlainKeys.write`).
   */
  async release(): Promise<Pick<ReleaseOutcome, 'kind'>> {
    this.#isReleased = true;
    const deletion = await this.plainKeys.delete().catch(() => null);
    const { kind } = await this.quorumLease.release();
    return { kind: deletion === 'contended' ? 'lost' : kind };
  }

  /** Gives up both parts after a failed attempt. */
  async rollBack(): Promise<void> {
    this.plainKeys.rollBack();
    await this.quorumLease.release();
  }

  /**
   * Extends both parts for the `Renewer`, which runs only so many renewals at once. A hung node can hold up a write for
   * many seconds, and its leases would then starve all others. So this call fails after one reply timeout while the
   * extension goes on, and further calls fail immediately until that has ended.
   */
  async renew(chooseTtl: () => number): Promise<void> {
    if (this.#isRenewing) throw new PlainKeyError('an earlier renewal is still unanswered');
    const ttlMs = chooseTtl();
    if (ttlMs === 0) return;
    this.#isRenewing = true;
    const extension = this.extend(ttlMs).finally(() => (this.#isRenewing = false));
    const { longestTimeoutMs } = healthOf(this.session).slowMasters;
    await withTimeout(extension, longestTimeoutMs, null, () => new PlainKeyError('it is slow'));
  }

  remainingMaxHoldMs(): number {
    return this.quorumLease.remainingMaxHoldMs();
  }

  /**
   * Ends the lease for good if it has expired, or if either part is lost. Like a renewal, it restores a plain key that
   * has disappeared, but it changes the TTL of none that exists.
   */
  async verify(): Promise<void> {
    if (this.#hasExpiredUnnoticed) this.#lose(PLAIN_KEY_EXPIRED);
    await this.quorumLease.verify();
    const remainingMs = Math.ceil(this.#plainRemainingMs());
    if (!this.isValid()) return;
    const driftMs = remainingMs - healthOf(this.session).rounds.validityMs(remainingMs);
    const expiry = { ttlMs: Math.ceil(remainingMs + driftMs), maxReplacedMs: 0 };
    // An unreachable node decides nothing, so the validity stands.
    const result = await this.plainKeys.write(expiry, () => this.quorumLease.isValid()).catch(() => null);
    if (result === 'contended') this.#lose(PLAIN_KEY_TAKEN);
  }

  /** Makes {@link signal} fire as soon as either part is lost. */
  watchExpiry(): void {
    const { quorumLease, session } = this;
    const onExpiry = (): void => void this.#lose(PLAIN_KEY_EXPIRED);
    this.#expiry = new ExpiryTimer(session.localQueues.expiryPoller, () => this.remaining(), onExpiry);
    this.#expiry.start();
    onLeaseEnd(quorumLease, () => {
      this.#stopWatching();
      if (quorumLease.error !== null) this.#controller.abort(quorumLease.error);
    });
    // No timer fires while the routine blocks the event loop, so reading the signal checks the clock too.
    abortOnRead(this.#controller.signal, () => this.#hasExpiredUnnoticed, onExpiry);
    if (!this.isValid()) onExpiry();
  }

  get #hasExpiredUnnoticed(): boolean {
    return this.#expiry !== null && !this.isValid();
  }

  #stopWatching(): void {
    this.session.renewer.remove(this);
    this.#expiry?.stop();
    this.#expiry = null;
  }

  /** Ends the lease, and returns the error that says why. If the quorum lock has ended too, its reason is reported. */
  #lose(reason: string): Error {
    this.#stopWatching();
    const error = this.quorumLease.error ?? lockLostError(null, this.quorumLease.keys, reason);
    // A renewal that was in flight during the release must not abort a routine that has already finished.
    if (!this.#isReleased) this.#controller.abort(error);
    if (reason === PLAIN_KEY_TAKEN || !leasesWithSharedToken.has(this.quorumLease)) void this.rollBack();
    return error;
  }
}
