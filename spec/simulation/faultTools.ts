/** Helpers for writing deliberate faults and their schedules. */
import { GuardStore } from '../../lib/admission/GuardStore';
import type { MasterView } from '../../lib/admission/membership';
import type { GuardState } from '../../lib/protocol/guardRecord';
import type { FlightRequest, LeaseRequest, PeriodicJob, Step } from './schedule/Schedule';

/** Returns the original method, so that its replacement can call it. */
export function methodOf<Owner extends object, Name extends keyof Owner>(owner: Owner, name: Name): Owner[Name] {
  return owner[name];
}

/** Replaces a method. Returns a function that undoes it. */
export function replace<Owner extends object, Name extends keyof Owner>(
  owner: Owner,
  name: Name,
  replacement: Owner[Name],
): () => void {
  const original = owner[name];
  owner[name] = replacement;
  return () => {
    owner[name] = original;
  };
}

/** Overrides some of the facts from which the admission rules decide. */
export function falsifyViews(facts: Partial<MasterView>, state: Partial<GuardState> = {}): () => void {
  const viewOf = methodOf(GuardStore.prototype, 'viewOf');
  return replace(GuardStore.prototype, 'viewOf', function (this: GuardStore, reading) {
    const view = viewOf.call(this, reading);
    return { ...view, ...facts, guardState: { ...view.guardState, ...state } };
  });
}

/** Hides from the admission rules which memberships a master has served, so that an idle one looks new. */
export function hideHistory(): () => void {
  return falsifyViews({ hasServed: false }, { vectors: undefined });
}

export function acquire(client: number, request: Partial<LeaseRequest> = {}): Step {
  const defaults = { keys: ['a'], ttlMs: 30_000, timeoutMs: 0, isRenewed: false, isFenced: false, heldMs: null };
  return { afterMs: 0, kind: 'acquire', client, ...defaults, ...request };
}

export function oncePer(client: number, job: Partial<PeriodicJob> = {}): Step {
  const defaults = { periodMs: 15_000, isRetried: false, ttlMs: 3000, workMs: 100, isFailing: false };
  return { afterMs: 0, kind: 'once-per', client, ...defaults, ...job };
}

export function campaign(client: number): Step {
  return { afterMs: 0, kind: 'campaign', client, ttlMs: 3000, failsAfterMs: null };
}

export function flight(client: number, request: Partial<FlightRequest> = {}): Step {
  const defaults = {
    key: 'x',
    ttlMs: 3000,
    maxHoldMs: null,
    timeoutMs: 12_000,
    workMs: 100,
    outcome: 'value',
  } as const;
  return { afterMs: 0, kind: 'flight', client, ...defaults, ...request };
}

/** Cuts a client off from all masters. */
export function cutOff(client: number, ms: number): readonly Step[] {
  return [0, 1, 2, 3, 4].map((master) => ({ afterMs: 0, kind: 'cut', client, master, ms }));
}

export function later(afterMs: number, step: Step): Step {
  return { ...step, afterMs };
}
