/** The deliberate faults that show when an operator follows the manual. See `deliberateFaults.ts` and `Operator`. */
import { GuardStore } from '../../lib/admission/GuardStore';
import { LockCopier } from '../../lib/admission/LockCopier';
import type { DeliberateFault } from './deliberateFaults';
import { falsifyViews, hideHistory, methodOf, replace } from './faultTools';
import { patchLua } from './patchLua';
import { betweenWorkloads, LARGE_CACHE_KEYS, type Rollout } from './schedule/procedures';
import { GUARD_MS } from './schedule/Schedule';

const REPEATED_JOB = { leadsTo: ['repeated job'], masters: 3, lacksReplicas: true } as const;

/** By default, replaces the member that has served the longest. */
function rollout(options: Partial<Rollout> = {}): Rollout {
  const defaults = { master: 0, isRetiredDead: false, statusLeadMs: null, rolloutMs: 0, hasNewJobs: false };
  return { kind: 'rollout', change: 'replace', ...defaults, ...options };
}

const replaceTwo = (options?: Partial<Rollout>): readonly Rollout[] => [rollout(options), rollout(options)];

export const PROCEDURE_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'a master that replaces another between two jobs gets no copy',
    ...REPEATED_JOB,
    steps: betweenWorkloads(false, [rollout(), { ...rollout(), afterMs: 2 * GUARD_MS }]),
    inject: hideHistory,
  },
  {
    name: 'a master that a status check has seen gets no copy',
    ...REPEATED_JOB,
    steps: betweenWorkloads(true, replaceTwo({ statusLeadMs: 2 * GUARD_MS })),
    inject: () => {
      const markAdmitted = methodOf(GuardStore.prototype, 'markAdmitted');
      return replace(GuardStore.prototype, 'markAdmitted', function (this: GuardStore, ...args) {
        const [reading, entryId, fencingFloor, founders = [], views = []] = args;
        const longRunning = views.filter((view) => view.hasOutlivedGuard).map((view) => view.ballot);
        return markAdmitted.call(this, reading, entryId, fencingFloor, [...founders, ...longRunning], views);
      });
    },
  },
  {
    name: 'the wait for the previous membership counts as an attempt to copy',
    ...REPEATED_JOB,
    settings: { cacheKeys: LARGE_CACHE_KEYS },
    steps: betweenWorkloads(true, replaceTwo({ rolloutMs: GUARD_MS })),
    inject: () =>
      replace(LockCopier.prototype, 'triedByOthersForMs', ({ guardState, ageTracker }) =>
        ageTracker.minAgeMs(guardState.incarnation),
      ),
  },
  {
    name: 'the second master gets no copy from a single one',
    ...REPEATED_JOB,
    masters: 1,
    steps: betweenWorkloads(true, [rollout({ change: 'add' }), rollout()]),
    inject: () => falsifyViews({}, { hadKeys: undefined }),
  },
  {
    name: 'a founder copies locks that their holders cannot release there',
    leadsTo: ['blocked key'],
    masters: 1,
    lacksReplicas: true,
    steps: betweenWorkloads(true, [rollout({ change: 'add', heldLock: { keys: ['h'] } })]),
    inject: () => {
      const copy = methodOf(LockCopier.prototype, 'copy');
      return replace(LockCopier.prototype, 'copy', function (this: LockCopier, target, scope, ...rest) {
        return copy.call(this, target, { ...scope, includes: () => true }, ...rest);
      });
    },
  },
  {
    name: 'a rolling restart restores only the locks that are shorter than the guard',
    ...REPEATED_JOB,
    steps: betweenWorkloads(false, [{ kind: 'rolling-restart', data: 'lost' }]),
    rewrite: patchLua(
      'mergeLocks.lua',
      'if not (mayHaveTombstones',
      `if tonumber(ARGV[i + 2]) <= ${GUARD_MS} and not (mayHaveTombstones`,
    ),
  },
  {
    name: 'a master that replaces another does not get the fencing counter',
    ...REPEATED_JOB,
    leadsTo: ['fencing'],
    steps: betweenWorkloads(false, [...replaceTwo(), rollout()]),
    inject: () => replace(GuardStore.prototype, 'fencingFloorFrom', () => ({ highest: 0, isAboveClock: false })),
  },
];
