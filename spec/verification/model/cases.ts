/** Every search of the models, with its expected result. */
import { FALSE_LOSS, LockModel, ORPHAN, TWO_HOLDERS } from './locks/LockModel';
import { rulesFor, type Rules } from './locks/Rules';
import { DEFAULT_SCENARIO, type Scenario } from './locks/Scenario';
import { FencingModel, NOT_HIGHER } from './fencing/FencingModel';
import { fencingRulesFor, type FencingRules } from './fencing/FencingRules';
import { DEFAULT_FENCING_SCENARIO, type FencingScenario } from './fencing/FencingScenario';
import type { Case, KnownLimit } from './Case';
import { CHANGED_IDLE_RULES, IDLE_CASES, IDLE_LIMITS } from './idle/cases';
import {
  CHANGED_MEMBERSHIP_RULES,
  LARGE_MEMBERSHIP_CASES,
  MEMBERSHIP_LIMITS,
  SMALL_MEMBERSHIP_CASES,
} from './membership/cases';
import { search } from './search';
import { SharingModel, TOO_MANY_HOLDERS, WRITER_AND_OTHERS } from './sharing/SharingModel';
import { SEMAPHORE, READERS, SHARING_RULES, type SharingRules, type SharingScenario } from './sharing/SharingScenario';
import { CHANGED_VECTOR_RULES, LARGE_VECTOR_CASES, SMALL_VECTOR_CASES, VECTOR_LIMITS } from './vectors/cases';

/** A search of the lock protocol. It uses the library's rules, except for `changedRules`. */
function locks(
  name: string,
  expected: string | null,
  scenario: Partial<Scenario>,
  changedRules: Partial<Rules> = {},
): Case {
  const masters = scenario.masters ?? DEFAULT_SCENARIO.masters;
  const fullScenario = { ...DEFAULT_SCENARIO, quorum: majorityOf(masters), ...scenario };
  const rules = { ...rulesFor(masters), ...changedRules };
  return { name, expected, run: (maxStates) => search(new LockModel(fullScenario, rules), maxStates) };
}

/** A search of the fencing token protocol. */
function fencing(
  name: string,
  expected: string | null,
  scenario: Partial<FencingScenario>,
  changedRules: Partial<FencingRules> = {},
): Case {
  const masters = scenario.masters ?? DEFAULT_FENCING_SCENARIO.masters;
  const fullScenario = { ...DEFAULT_FENCING_SCENARIO, quorum: majorityOf(masters), ...scenario };
  const rules = { ...fencingRulesFor(masters), ...changedRules };
  return { name, expected, run: (maxStates) => search(new FencingModel(fullScenario, rules), maxStates) };
}

/** A search of the protocol for semaphores and read-write locks. */
function sharing(
  name: string,
  expected: string | null,
  scenario: SharingScenario,
  changedRules: Partial<SharingRules> = {},
): Case {
  const model = new SharingModel(scenario, { ...SHARING_RULES, ...changedRules });
  return { name, expected, run: (maxStates) => search(model, maxStates) };
}

function majorityOf(masters: number): number {
  return Math.floor(masters / 2) + 1;
}

const NO_RELEASES: Partial<Scenario> = { releases: false };
const SHORT_TTL: Partial<Scenario> = { ...NO_RELEASES, ttl: 2 };
const ORPHANS: Partial<Scenario> = { property: 'no orphans', clients: 1, recoverers: 2, ttl: 4 };
const LOST_RELEASES: Partial<Scenario> = { ...ORPHANS, losesReleases: true, recoverers: 1, ttl: 3 };
const REPAIRS: Partial<Scenario> = { extensions: 1, repairs: true };
const TWO_LOSSES_AT_ONCE: Partial<Scenario> = { losses: 2, mayLoseSources: true };
const ONE_PROPOSAL: Partial<FencingScenario> = { highestProposal: 1 };
const FIRST_MASTER_ONLY: Partial<FencingScenario> = { usesFirstOnly: true, quorum: 1, losses: 0 };
const ALL_COUNTERS_LOST: Partial<FencingScenario> = { masters: 2, losses: 2, mayLoseSources: true, lastTick: 1 };

/** Searches that must find no violation. Each takes seconds. */
export const SMALL_CASES: readonly Case[] = [
  locks('two masters and two data losses', null, { masters: 2, losses: 2 }),
  locks('three masters, a data loss and a short TTL', null, { ttl: 2 }),
  locks('four masters, a data loss and a short TTL', null, { ...SHORT_TTL, masters: 4 }),
  locks('an extension, repair and two data losses', null, { clients: 1, extensions: 1, repairs: true, losses: 2 }),
  locks('repairs without a quorum, and a contender', null, { ...SHORT_TTL, extensions: 2, repairs: true, losses: 0 }),
  locks('a release after a repair without a quorum', null, { ...ORPHANS, ...REPAIRS, recoverers: 1, ttl: 2 }),
  locks('masters that restart from old snapshots', null, { ...NO_RELEASES, restoresSnapshots: true }),
  locks('an extension while masters restart with old data', null, {
    ...SHORT_TTL,
    restoresSnapshots: true,
    extensions: 1,
  }),
  locks('two simultaneous data losses and quarantine', null, { ...SHORT_TTL, ...TWO_LOSSES_AT_ONCE }, { guard: 2 }),
  locks('a release while a master recovers', null, ORPHANS),
  locks('lost releases', null, LOST_RELEASES),
  fencing('fencing tokens on three masters, and a data loss', null, ONE_PROPOSAL),
  fencing('fencing tokens of clients that use only one of the masters', null, FIRST_MASTER_ONLY),
  sharing('three clients that compete for two permits, and a data loss', null, SEMAPHORE),
  sharing('two readers, a writer and a data loss', null, READERS),
  ...SMALL_MEMBERSHIP_CASES,
  ...SMALL_VECTOR_CASES,
  ...IDLE_CASES,
];

/**
 * Searches that break one rule and must find a violation. They show that the rule is needed, and that the search can
 * fail. Each takes seconds.
 */
export const CHANGED_RULES: readonly Case[] = [
  locks('a round has no time limit', TWO_HOLDERS, SHORT_TTL, { roundLimit: 2 }),
  locks('a recovery reads its sources without waiting', TWO_HOLDERS, NO_RELEASES, { wait: 0 }),
  locks('a recovery reads one source too few', TWO_HOLDERS, NO_RELEASES, { sources: 1 }),
  locks(
    'a recovery reads from masters that are not admitted',
    TWO_HOLDERS,
    { ...NO_RELEASES, ...TWO_LOSSES_AT_ONCE },
    { readNeedsAdmission: false },
  ),
  locks(
    'a recovery continues after another data loss',
    TWO_HOLDERS,
    { ...NO_RELEASES, losses: 2 },
    { checksIncarnation: false },
  ),
  locks('a lost release is retried only on masters that granted the lock', ORPHAN, LOST_RELEASES, {
    retriesLostRelease: 'if granted',
  }),
  locks('a recovery continues after the master is admitted', ORPHAN, { ...ORPHANS, ttl: 3 }, { checksState: false }),
  locks('a recovering master grants locks', TWO_HOLDERS, NO_RELEASES, { acquireNeedsAdmission: false }),
  locks(
    'a recovering master votes against extensions',
    FALSE_LOSS,
    { ...NO_RELEASES, clients: 1, extensions: 1 },
    { lossReportNeedsAdmission: false },
  ),
  locks(
    'a recovering master is repaired, and the copy overwrites its locks',
    TWO_HOLDERS,
    { ...SHORT_TTL, extensions: 1, repairs: true },
    { repairNeedsAdmission: false, mergeOnlyAdds: false },
  ),
  locks(
    'a recovering master takes part in a hand-over',
    TWO_HOLDERS,
    { ...SHORT_TTL, clients: 3, adopters: 2 },
    { adoptNeedsAdmission: false },
  ),
  locks(
    'a recovery keeps only the lock token with the longest TTL',
    TWO_HOLDERS,
    { ...NO_RELEASES, restoresSnapshots: true },
    { keepsTokens: 'longest' },
  ),
  locks(
    'a recovery keeps only an arbitrary one of several lock tokens',
    TWO_HOLDERS,
    { ...NO_RELEASES, restoresSnapshots: true },
    { keepsTokens: 'any' },
  ),
  locks(
    'a master with several lock tokens votes against an extension',
    FALSE_LOSS,
    { ...SHORT_TTL, extensions: 1 },
    { abstainsWithSeveralTokens: false },
  ),
  locks('a recovery copies the shortest TTL', FALSE_LOSS, { ...NO_RELEASES, extensions: 1 }, { mergedTtl: 'shortest' }),
  locks('admission for one membership counts for another', TWO_HOLDERS, NO_RELEASES, { membershipsAreSeparate: false }),
  locks(
    'the restart guard is shorter than the TTL',
    TWO_HOLDERS,
    { ...SHORT_TTL, ...TWO_LOSSES_AT_ONCE },
    { guard: 1 },
  ),
  locks('a release that a recovering master rejected is not retried', ORPHAN, ORPHANS, {
    retriesRejectedRelease: false,
  }),
  locks(
    'a release skips the masters that did not grant the lock',
    ORPHAN,
    { ...ORPHANS, clients: 2, recoverers: 1, ttl: 3 },
    { releasesEverywhere: false },
  ),
  locks(
    'a retried release is not sent to the other masters again',
    ORPHAN,
    { ...ORPHANS, ...TWO_LOSSES_AT_ONCE },
    { retriesEverywhere: false },
  ),
  fencing('a recovery reads its sources without waiting', NOT_HIGHER, ONE_PROPOSAL, { wait: 0 }),
  fencing('a recovery reads one source too few', NOT_HIGHER, ONE_PROPOSAL, { sources: 1 }),
  fencing('a recovery does not copy the highest fencing token', NOT_HIGHER, ONE_PROPOSAL, { copiesHighest: false }),
  fencing('a recovered master discards its own highest fencing token', NOT_HIGHER, FIRST_MASTER_ONLY, {
    keepsOwnHighest: false,
  }),
  fencing(
    'fencing tokens restart at zero after a quarantine',
    NOT_HIGHER,
    { ...ALL_COUNTERS_LOST, ...ONE_PROPOSAL },
    { guard: 1, resumesAt: 'zero' },
  ),
  fencing('fencing tokens restart at the clock after a quarantine', NOT_HIGHER, ALL_COUNTERS_LOST, {
    guard: 1,
    maxAhead: 2,
    resumesAt: 'clock',
  }),
  sharing('masters count the holders of a semaphore instead of granting permits', TOO_MANY_HOLDERS, SEMAPHORE, {
    semaphore: 'votes',
  }),
  sharing('a writer ignores readers', WRITER_AND_OTHERS, READERS, { writersSeeReaders: false }),
  sharing('a recovery copies only one of several readers', WRITER_AND_OTHERS, READERS, { copies: 'one reader' }),
  ...CHANGED_MEMBERSHIP_RULES,
  ...CHANGED_VECTOR_RULES,
  ...CHANGED_IDLE_RULES,
];

export const KNOWN_LIMITS: readonly KnownLimit[] = [...MEMBERSHIP_LIMITS, ...VECTOR_LIMITS, ...IDLE_LIMITS];

/** Larger searches that must find no violation. Only `npm run model` runs them. */
export const LARGE_CASES: readonly Case[] = [
  ...LARGE_VECTOR_CASES,
  ...LARGE_MEMBERSHIP_CASES,
  sharing('three clients that compete for two permits on five masters', null, { ...SEMAPHORE, masters: 5, quorum: 3 }),
  locks('three masters and a data loss', null, {}),
  locks('four masters and a data loss', null, { ...NO_RELEASES, masters: 4 }),
  fencing('fencing tokens on three masters, with two proposals', null, {}),
  locks('five masters and a data loss', null, { ...SHORT_TTL, masters: 5 }),
  locks('a release while two masters recover', null, { ...ORPHANS, ...TWO_LOSSES_AT_ONCE }),
  fencing('fencing tokens after a quarantine', null, ALL_COUNTERS_LOST, { guard: 1, maxAhead: 2 }),
  locks('two masters, three data losses and two recoverers', null, { masters: 2, losses: 3, recoverers: 2 }),
  locks('three masters, two data losses and two recoverers', null, { ...NO_RELEASES, losses: 2, recoverers: 2 }),
  locks('three masters and three data losses', null, { losses: 3 }),
  locks('rounds with a limit of two ticks', null, { losses: 2, ttl: 5 }, { roundLimit: 2, wait: 2 }),
  locks('three clients', null, { clients: 3 }),
  locks('commands that run late', null, { lateCommands: true }),
  locks('old snapshots and two data losses', null, { losses: 2, restoresSnapshots: true }),
  locks('an extension, old snapshots and two data losses', null, {
    ...SHORT_TTL,
    losses: 2,
    restoresSnapshots: true,
    extensions: 1,
  }),
  locks('an extension and two data losses', null, { losses: 2, extensions: 1 }),
  locks('two extensions and repair', null, { ...NO_RELEASES, extensions: 2, repairs: true }),
  locks('a hand-over and a third client', null, { clients: 3, adopters: 1 }),
  locks('a hand-over to two clients at once', null, { clients: 3, adopters: 2 }),
  locks('three simultaneous data losses and quarantine', null, { losses: 3, mayLoseSources: true }, { guard: 3 }),
  locks('four masters and two data losses', null, { masters: 4, losses: 2 }),
  locks('four masters and an extension', null, { ...NO_RELEASES, masters: 4, extensions: 1 }),
  locks('five masters, a data loss and releases', null, { masters: 5 }),
  locks('five masters and two data losses', null, { ...NO_RELEASES, masters: 5, losses: 2 }),
  locks('releases of two clients and two data losses', null, { ...ORPHANS, clients: 2, losses: 2, ttl: 3 }),
  locks('a release after a hand-over', null, { ...ORPHANS, clients: 2, adopters: 1 }),
  locks('a release and three data losses', null, { ...ORPHANS, ...TWO_LOSSES_AT_ONCE, losses: 3 }),
  fencing('fencing tokens and two data losses', null, { losses: 2 }),
  fencing('fencing tokens on four masters', null, { masters: 4 }),
  fencing(
    'fencing tokens, two simultaneous data losses and quarantine',
    null,
    { losses: 2, mayLoseSources: true, lastTick: 3 },
    { guard: 2 },
  ),
];
