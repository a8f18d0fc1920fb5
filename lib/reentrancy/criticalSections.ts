/**
 * The `withLock` callbacks that are running in this process, the *critical sections*, by the keys that they hold. To learn which
 * of them are awaiting the current call, pass them to `findAwaiters` in `time/stackTrace.ts`.
 */
import type { Lease } from '../lease/Lease';
import type { HolderChain } from '../lease/LeasePolicy';

export interface CriticalSection {
  readonly lease: Lease;
  readonly holder: HolderChain;
  /** Whether it was started by a mutex, semaphore or read-write lock object, and not by `RedisLock.withLock`. */
  readonly isFromLocker: boolean;
  /** The async function that awaits the callback, and whose frame identifies the section in a stack trace. */
  readonly run: () => Promise<unknown>;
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
