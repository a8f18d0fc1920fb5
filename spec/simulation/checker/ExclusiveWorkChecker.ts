import type { CancelSignal } from '../../../lib';
import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Conditions } from './Conditions';
import type { ViolationKind, Violations } from './Violations';

/**
 * Checks that one callback runs at a time for each key: one leader, one computation, or one run of a job. A callback
 * whose signal has fired does not count, because it has been told to stop. That holds only if it could hear the signal,
 * so it must not begin with one that has already fired.
 */
export class ExclusiveWorkChecker {
  readonly #running = new Set<Work>();

  constructor(
    private readonly environment: Environment,
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  /** Called in the process of a callback that starts. Returns the function to call when the callback ends. */
  onStart(work: Work): () => void {
    // The library's own getter would fire a signal that is due, which a listener that is added first still hears.
    const hasFired = Reflect.get(AbortSignal.prototype, 'aborted', work.signal);
    if (hasFired && work.mustReadSignal !== true)
      this.violations.add('fired signal', `${work.client.name} started on ${work.key} with a signal that had fired`);
    if (!work.signal.aborted) {
      for (const rival of this.#running) if (rival.key === work.key) this.#requireStopped(rival, work);
    }
    this.#running.add(work);
    return () => this.#running.delete(work);
  }

  /** Reading a signal can fire it and run its listeners, so the rival's own process has to read it. */
  #requireStopped(rival: Work, { client, key, kind }: Work): void {
    this.environment.runIn(rival.client.process, () => {
      if (!this.#running.has(rival) || rival.signal.aborted || this.conditions.mayHaveTwoHolders) return;
      this.violations.add(kind, `${client.name} started on ${key}, and ${rival.client.name} was not told to stop`);
    });
  }
}

export interface Work {
  readonly client: Client;
  /** The key on the masters. */
  readonly key: string;
  readonly signal: CancelSignal;
  /** Whether the manual says that the signal may have fired already, and tells the callback to check it. */
  readonly mustReadSignal?: boolean;
  /** The violation if two such callbacks run at once. */
  readonly kind: ViolationKind;
}
