/**
 * What the signals of `stopOn` do to a lease: they fire its signal, and decide whether its work counts as done. Only a
 * lease with such signals has this object. Its fields are not private at run time, because a nested lease may come from
 * another copy of the package.
 */
import { abortOnAny } from '../runtime/onAbort';

export class LeaseStop {
  /** The call's own signals, and those of the leases that it re-enters. Empty once the lease has ended. */
  signals: readonly AbortSignal[];
  /**
   * Who has asked for a signal, and so may end the work early: this lease's holder, and calls that re-enter its lock.
   * Such a call no longer counts if it has ended before the stop.
   */
  private readonly heeders = new Set<LeaseStop>();
  /** Whether the holder has read its signal since the stop, or a nested call has thrown STOPPED to it. */
  private isNoticed = false;
  /**
   * Whether the caller had noticed the stop before it made this call. A helper that saves the progress has to return
   * its result. Any other nested call is further work, which may return at once because its signal has fired.
   */
  private readonly isCleanUp: boolean;
  /** Null if the work has finished undisturbed, and undefined while it is running. */
  private interruption: AbortSignal | null | undefined;
  private disconnect: (() => void) | null = null;

  /** @param parents those of the leases that this one re-enters */
  constructor(
    own: readonly AbortSignal[],
    private readonly parents: readonly LeaseStop[] = [],
  ) {
    this.signals = [...new Set([...own, ...parents.flatMap(({ signals }) => signals)])];
    this.isCleanUp = parents.some(({ isNoticed, isCleanUp }) => isNoticed || isCleanUp);
  }

  /** Reading each signal lets that of an enclosing lease check its clock, which no timer does during a stall. */
  get firedSignal(): AbortSignal | undefined {
    return this.signals.find(({ aborted }) => aborted);
  }

  /** Lets a stop abort the controller of the lease's signal. */
  connect(controller: AbortController): void {
    this.disconnect = abortOnAny(controller, this.signals);
  }

  /** Call this when the holder asks for the lease's signal. */
  heed(heeder: LeaseStop = this): void {
    const isFirst = this.heeders.size === 0;
    this.heeders.add(heeder);
    if (isFirst) for (const parent of this.parents) parent.heed(this);
  }

  private forget(heeder: LeaseStop): void {
    if (this.firedSignal !== undefined || !this.heeders.delete(heeder)) return;
    if (this.heeders.size === 0) for (const parent of this.parents) parent.forget(this);
  }

  /** Call this when the holder reads the lease's signal. It returns whether there has been a stop. */
  notice(): boolean {
    return (this.isNoticed = this.firedSignal !== undefined);
  }

  /** Call this when the work has returned. It returns the signal that may have ended the work early, or null. */
  findInterruption(): AbortSignal | null {
    const signal = this.decide();
    if (signal !== null) for (const parent of this.parents) parent.notice();
    return signal;
  }

  /**
   * A stop signal may last as long as the process. It must not keep an ended lease in memory, or fire its signal. This
   * reads the stop signals, which can run their listeners, so the lease must have changed its state first.
   */
  end(): void {
    this.disconnect?.();
    // A callback may release its own lease before it returns.
    this.decide();
    this.signals = [];
    for (const parent of this.parents) parent.forget(this);
  }

  /** The first answer stands, so that a stop does not fail a job whose success is being recorded. */
  private decide(): AbortSignal | null {
    if (this.interruption === undefined)
      this.interruption = this.heeders.size > 0 && !this.isCleanUp ? (this.firedSignal ?? null) : null;
    return this.interruption;
  }
}
