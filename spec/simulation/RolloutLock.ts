import { type Client, OPEN_MS } from './Client';
import { exit } from './runJob';
import { PLAIN } from './schedule/Application';
import type { LockInRollout } from './schedule/procedures';
import type { LeaseRequest } from './schedule/Schedule';
import type { SimulatedSystem } from './SimulatedSystem';

/**
 * A lock that is held while the operator changes the masters. It passes from a process with the previous membership to
 * one with the next, and back. Each process releases it only on the masters that it knows, and the other one must then
 * get it with a single attempt. `LeaseChecker` notices if an attempt succeeds before the release.
 */
export class RolloutLock {
  readonly #outdated: Client;

  /** Starts a process with the previous membership, which acquires the lock. */
  constructor(
    private readonly system: SimulatedSystem,
    private readonly lock: LockInRollout,
  ) {
    this.#outdated = this.#startProcess();
    this.#requireGrant(this.#outdated, this.#request);
  }

  /**
   * Must be called after the main membership has changed. Both processes have exited when it returns.
   *
   * @param awaitMasters waits for as long as the manual lets updated processes go without locks
   */
  passOn(awaitMasters: () => void): void {
    const outdated = this.#outdated;
    const updated = this.#startProcess();
    this.#run(updated, () => updated.acquire(this.#rivalRequest));
    this.#release(outdated);
    awaitMasters();
    this.#requireGrant(updated, this.#rivalRequest);

    this.#run(outdated, () => outdated.acquire(this.#request));
    this.#release(updated);
    this.#requireGrant(outdated, this.#request);
    this.#release(outdated);
    for (const client of [outdated, updated]) this.#run(client, () => void exit(client));
  }

  get #request(): LeaseRequest {
    return { ...this.lock, ttlMs: 30_000, timeoutMs: 0, isRenewed: true, isFenced: false, heldMs: null };
  }

  /** A reader would not be kept out by another reader, so its rival is a writer. */
  get #rivalRequest(): LeaseRequest {
    return this.lock.lockKind === 'reader' ? { ...this.#request, lockKind: 'exclusive' } : this.#request;
  }

  #startProcess(): Client {
    const client = this.system.startGuest({ ...PLAIN, masters: this.system.mainMembership }, () => {});
    this.#run(client, () => client.open());
    return client;
  }

  #requireGrant(client: Client, request: LeaseRequest): void {
    this.#run(client, () => client.acquire(request));
    if (client.leases.length > 0) return;
    const masters = this.system.numbersOf(client.application).map((number) => `m${number}`);
    const message = `a process with ${masters.join(', ')} cannot acquire a lock that nobody holds; ${client.lastFailure}`;
    this.system.checker.violations.add('blocked key', message);
  }

  #release(client: Client): void {
    for (const held of client.leases) this.#run(client, () => client.release(held));
  }

  /** Makes a call, and waits until it has settled. `CallChecker` does not watch guests, but none takes longer than `open`. */
  #run(client: Client, call: () => void): void {
    this.system.environment.runIn(client.process, call);
    this.system.advance(0);
    this.system.advanceUntil(() => client.calls.size === 0, OPEN_MS);
  }
}
