/**
 * A registry of the `withLock` callbacks that are running in this process (the *critical sections*), which can tell which
 * of them are awaiting the current call.
 */
import type { Lease } from '../lease/Lease';
import { findAwaiters } from '../time/stackTrace';

export interface CriticalSection {
  readonly lease: Lease;
  /** Whether it was started by a mutex, semaphore or read-write lock object, and not by `RedisLock.withLock`. */
  readonly isFromLocker: boolean;
  /** The async function that awaits the callback, and whose frame identifies the section in a stack trace. */
  readonly run: () => Promise<unknown>;
}

export interface AwaitingSection extends CriticalSection {
  /** The location of the `withLock` call in the application, or null if the trace does not show it. */
  readonly callSite: string | null;
}

/** The sections of all `RedisLock` instances, because two instances may use the same masters. */
const sectionsByKey = new Map<string, Set<CriticalSection>>();

/** Lists a section from just before its `run` function is called. */
export function registerSection(section: CriticalSection): void {
  for (const key of section.lease.keys) sectionsByKey.set(key, (sectionsByKey.get(key) ?? new Set()).add(section));
}

export function unregisterSection(section: CriticalSection): void {
  for (const key of section.lease.keys) {
    const sections = sectionsByKey.get(key);
    sections?.delete(section);
    if (sections?.size === 0) sectionsByKey.delete(key);
  }
}

/** The running sections whose lease has one of these keys. */
export function sectionsHolding(keys: readonly string[]): readonly CriticalSection[] {
  const sections = keys.flatMap((key) => [...(sectionsByKey.get(key) ?? [])]);
  return sections.length > 1 ? [...new Set(sections)] : sections;
}

export function allSections(): readonly CriticalSection[] {
  return sectionsHolding([...sectionsByKey.keys()]);
}

/** Which of the candidates are awaiting the current call, innermost first. The caller must await the result. */
export async function findAwaitingSections(
  candidates: readonly CriticalSection[],
): Promise<readonly AwaitingSection[]> {
  const awaiters = await findAwaiters(candidates);
  return awaiters.map(({ candidate, awaitedAt }) => ({ ...candidate, callSite: awaitedAt }));
}
