import { Deletions } from '../../../lib/admission/Deletions';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';

/**
 * Checks that a process takes a lock for deleted only if a program has deleted it. Two such mistakes would stop it from
 * restoring its locks, but a schedule rarely has two and a restart, so this checker reports the first.
 */
export class DeletionChecker {
  /** The checker of the simulation that is running. */
  static #current: DeletionChecker | null = null;
  readonly #deletedKeys = new Set<string>();

  static {
    const onDeleted = Reflect.get(Deletions.prototype, 'onDeleted');
    Deletions.prototype.onDeleted = function (this: Deletions, lock): void {
      if (DeletionChecker.#current !== null) DeletionChecker.#current.#onFound(lock.key);
      onDeleted.call(this, lock);
    };
  }

  constructor(
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {
    DeletionChecker.#current = this;
  }

  onDeleted(key: string): void {
    this.#deletedKeys.add(key);
  }

  #onFound(key: string): void {
    // A foreign command, or a master's clock that jumps, removes locks just as DEL does.
    if (this.#deletedKeys.has(key) || this.conditions.mayHaveTwoHolders) return;
    this.violations.add('false deletion', `a process takes ${key} for deleted`);
  }
}
