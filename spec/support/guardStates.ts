/** Builders for the memberships, guard states and master views of the admission specs. Each letter names a master. */
import type { Heartbeat } from '../../lib/admission/heartbeat';
import type { MasterView, Membership } from '../../lib/admission/membership';
import { EMPTY_ENTRY, EMPTY_GUARD_STATE, type GuardState, type MembershipEntry } from '../../lib/protocol/guardRecord';

/** The id of the membership of the process under test. */
export const OWN = 'own';
/** The id of another process's membership. */
export const OTHER = 'other';

export function ownMembership(members: string): Membership {
  return {
    id: OWN,
    prefixScopedId: OWN,
    addressHash: 'hash',
    prefixScopedHash: 'hash',
    keyPrefix: '',
    guardMs: 60_000,
    members: [...members],
  };
}

/** By default, the state of a master that has lost its data and has no entries. */
export function buildGuardState(overrides: Partial<GuardState> = {}): GuardState {
  return {
    ...EMPTY_GUARD_STATE,
    incarnation: 'incarnation',
    runId: 'run',
    startedAtMs: 1_000,
    origin: 'data-loss',
    ...overrides,
  };
}

/** By default, a pending entry. */
export function buildEntry(overrides: Partial<MembershipEntry> = {}): MembershipEntry {
  return { ...EMPTY_ENTRY, size: 3, guardMs: 60_000, ...overrides };
}

/** By default, a heartbeat of ABC that has no news for a state from {@link buildGuardState}. */
export function buildHeartbeat(overrides: Partial<Heartbeat> = {}): Heartbeat {
  return {
    membership: ownMembership('ABC'),
    entryId: OWN,
    vector: {},
    hasReplicas: false,
    masterClockMs: 9_000_000,
    timestamp: { uptimeMs: 500_000, wallMs: 9_000_000 },
    incarnationAgeMs: 0,
    activeForMs: 0,
    settings: { guardMs: 60_000, replicatedMembers: {} },
    durableAtMs: undefined,
    ...overrides,
  };
}

export interface ViewOptions extends Partial<Omit<MasterView, 'guardState'>> {
  /** The members of each membership for which the master has an entry, by membership id. */
  readonly memberships?: Readonly<Record<string, string>>;
  /** The status of all of these entries; `admitted` by default. */
  readonly status?: MembershipEntry['status'];
  /** The memberships whose locks have been copied to the master. */
  readonly copied?: readonly string[];
  /** The founders that all of these entries name. */
  readonly founders?: readonly string[];
  readonly guardState?: Partial<GuardState>;
}

/** The master's incarnation and ballot have the master's name, and each of its entries has a fresh heartbeat. */
export function buildView(id: string, options: ViewOptions = {}): MasterView {
  const { memberships = {}, status = 'admitted', copied = [], founders = [], guardState, ...overrides } = options;
  const entries = Object.entries(memberships).map(([membershipId, members]): [string, MembershipEntry] => {
    const copiedInto = copied.includes(membershipId) ? id : '';
    return [membershipId, buildEntry({ size: members.length, members: [...members], status, founders, copiedInto })];
  });
  return {
    id,
    guardState: buildGuardState({ incarnation: id, entries: Object.fromEntries(entries), ...guardState }),
    ballot: id,
    hasOutlivedGuard: false,
    hasServed: false,
    hasRunForGuard: false,
    hasRestartedIdle: false,
    wasRecentlyReset: false,
    mayBePromoted: false,
    isPristine: false,
    activeForMs: new Map(),
    heartbeatAgeMs: new Map(Object.keys(memberships).map((membershipId) => [membershipId, 0])),
    ...overrides,
  };
}
