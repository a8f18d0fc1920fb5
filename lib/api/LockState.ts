/**
 * Everything that a `Lock` remembers. It is an object of its own because `this` in a method of `Lock` may be a proxy,
 * or the copy that NestJS makes for a circular dependency, and neither has the private fields of the original.
 */
import { parseConfig, type LockConfig } from '../config/LockConfig';
import { rejectDroppedSafetyOptions } from '../config/reconfiguration';
import type { CancelSignal } from '../contract/CancelSignal';
import type { ContextLike } from '../contract/Context';
import type { IReferences } from '../contract/References';
import type { Operation } from '../observe/LockEvent';
import { startCounters } from '../observe/metrics';
import { Observer } from '../observe/Observer';
import { checkOpenArguments } from './arguments/openAndClose';
import { reportingFailure, type ObservedLock } from './failures';
import { afterRecovery } from './session/afterRecovery';
import { Lifecycle, type LifecycleOwner } from './session/Lifecycle';
import type { Session } from './session/Session';

export class LockState {
  readonly lifecycle = new Lifecycle({
    config: () => this.#config,
    references: () => this.#references,
    open: (context) => this.#openOnDemand(context),
    warn: (message) => this.observer.emit({ kind: 'warning', context: null, message }),
  });
  // Private at run time too, because it contains credentials, and `console.log` of a lock prints this object.
  #config: LockConfig = parseConfig({});
  #references: IReferences | null = null;
  /** Whether the next `open` is the library's own. It is not a public call, so its failure does not count. */
  #isOpeningOnDemand = false;
  readonly #lock: ObservedLock & Pick<LifecycleOwner, 'open'>;

  constructor(lock: ObservedLock & Pick<LifecycleOwner, 'open'>) {
    this.#lock = lock;
  }

  /** The options of the session, or those that the next `open` will use. */
  get options(): LockConfig['options'] {
    return (this.lifecycle.openOrDrainingSession ?? this.#config).options;
  }

  /** The observer of the session, or one like that of the next `open`. */
  get observer(): Observer {
    const session = this.lifecycle.openOrDrainingSession;
    return session?.observer ?? new Observer(this.#references, this.#config.name, this.#config.observers());
  }

  configure(settings: unknown, options: object | null): void {
    const config = parseConfig(settings, options, this.#config);
    rejectDroppedSafetyOptions(this.#config, config);
    this.#config = config;
    this.lifecycle.onConfigured();
    // The first call may fail to open the lock, and an alert sees that only if the counter was 0 at an earlier scrape.
    const { counters } = config.observers();
    if (counters !== null) startCounters(counters);
  }

  setReferences(references: IReferences): void {
    this.#references = references;
    this.lifecycle.onReferencesSet();
  }

  /** The session for a call that opens the lock on first use. See {@link Lifecycle.openForCall}. */
  session(context: ContextLike, signal: CancelSignal | null, timeoutMs: number | null = 0): Session | Promise<Session> {
    return this.lifecycle.session ?? this.lifecycle.openForCall(context, signal, timeoutMs);
  }

  withQuorum<T>(operation: Operation, work: (session: Session) => Promise<T>): Promise<T> {
    const call = async (): Promise<T> => afterRecovery(await this.session(null, null), this.lifecycle, work);
    return reportingFailure(this.#lock, operation, null, call);
  }

  open(context: ContextLike, extraArguments: readonly unknown[]): Promise<void> {
    const isOnDemand = this.#isOpeningOnDemand;
    this.#isOpeningOnDemand = false;
    // The library's own `open` gets the context of a call, which the application cannot have meant as a setting.
    if (!isOnDemand) checkOpenArguments(context, extraArguments);
    const open = (): Promise<void> => this.lifecycle.open(context);
    return isOnDemand ? open() : reportingFailure(this.#lock, 'open', context, open);
  }

  async #openOnDemand(context: ContextLike): Promise<void> {
    this.#isOpeningOnDemand = true;
    try {
      await this.#lock.open(context);
    } finally {
      this.#isOpeningOnDemand = false;
    }
  }
}
