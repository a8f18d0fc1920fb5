import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import { Availability, canGrant } from './Availability';
import type { Conditions } from './Conditions';
import type { ViolationKind, Violations } from './Violations';

/**
 * Checks that a job with `retry`, a campaign or a flight does not go on waiting while its lock is free on a quorum that
 * its process can reach. Unlike the check of plain acquires in `CallChecker`, this one also applies after faults.
 */
export class ProgressChecker {
  readonly #waits = new Map<Wait, Availability>();

  constructor(
    private readonly environment: Environment,
    private readonly network: Network,
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  /** Returns the function to call when the wait is over, because the callback starts or the call settles. */
  onWaiting(wait: Wait): () => void {
    const { client, key } = wait;
    const availability = new Availability(this.environment, this.network, client, (voter) =>
      canGrant(client, voter, [key]),
    );
    this.#waits.set(wait, availability);
    return () => this.#waits.delete(wait);
  }

  afterEvent(): void {
    // If a lock has been deleted, its holder's process does not know, and lets its other callers wait.
    if (this.conditions.mayHaveTwoHolders) return;
    for (const [wait, availability] of this.#waits) {
      const { client, key, kind } = wait;
      if (!client.process.isAlive) {
        this.#waits.delete(wait);
        continue;
      }
      availability.observe();
      if (!availability.hasHadQuorum(MAX_IDLE_MS)) continue;
      this.#waits.delete(wait);
      this.violations.add(kind, `${client.name} still waits for ${key}, which has been free for ${MAX_IDLE_MS} ms`);
    }
  }
}

export interface Wait {
  readonly client: Client;
  /** The key on the masters. */
  readonly key: string;
  /** The violation if the wait lasts too long. */
  readonly kind: ViolationKind;
}

/** An unresponsive waiter blocks others for at most 6 s. The remainder allows for the pause between two attempts. */
const MAX_IDLE_MS = 7500;
