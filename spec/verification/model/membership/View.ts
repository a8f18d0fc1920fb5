/** Translates the model's compact records into the library's types, and asks the library for its decisions. */
import {
  type Membership,
  hasJointQuorum,
  findOverlapping,
  type MasterView,
} from '../../../../lib/admission/membership';
import { majority } from '../../../../lib/config/majority';
import {
  afterCopy,
  coversOverlapping,
  decideAdmission,
  selectLocksToKeep,
  type AdmissionDecision,
} from '../../../../lib/admission/admissionRules';
import {
  type MembershipEntry,
  type GuardState,
  EMPTY_ENTRY,
  EMPTY_GUARD_STATE,
} from '../../../../lib/protocol/guardRecord';
import type { MembershipRule } from './MembershipScenario';

/** A master's guard record. Sets of memberships are bit masks. */
export interface MasterRecord {
  readonly incarnation: string;
  readonly origin: GuardState['origin'];
  /** Whether the master had keys before it got its guard record. */
  readonly hadKeys: boolean;
  /** Whether the incarnation is older than the restart guard. */
  readonly hasOutlivedGuard: boolean;
  /** The memberships for which it is admitted, was admitted in an earlier incarnation, and has received a copy. */
  readonly admitted: number;
  readonly lapsed: number;
  readonly copied: number;
  /** The memberships that have been active for longer than the restart guard. */
  readonly established: number;
  /** The founders of each membership, as `MEMBERSHIP INCARNATION`. */
  readonly founders: readonly string[];
}

/**
 * What a process decides from the records that it has read. The decisions are the library's, unless a rule is disabled.
 */
export class View {
  readonly #masterViews: readonly (MasterView | null)[];
  readonly #decisions: AdmissionDecision[] = [];
  readonly #quorumResults = new Map<number, boolean>();

  /**
   * @param membership the membership of the process
   * @param memberships all memberships, in the order of their bits in a record
   * @param records indexed by member; null if the process has no reading of that master
   * @param wasSeenActive whether the process has ever seen its membership active
   */
  constructor(
    private readonly membership: Membership,
    private readonly memberships: readonly Membership[],
    records: readonly (MasterRecord | null)[],
    private readonly wasSeenActive: boolean,
    private readonly disabledRules: readonly MembershipRule[],
  ) {
    this.#masterViews = records.map((record, member) => record && this.#toMasterView(record, member));
  }

  /** The next step towards admission for a master that the process has read. */
  decisionFor(member: number): AdmissionDecision {
    return (this.#decisions[member] ??= this.#decide(this.#masterViews[member] as MasterView));
  }

  /** Whether the grants amount to a joint quorum. Both arguments are sets of members. */
  isQuorum(granting: number, responding: number): boolean {
    const key = granting * 256 + responding;
    const cached = this.#quorumResults.get(key);
    if (cached !== undefined) return cached;
    const { members } = this.membership;
    const [granted, responded] = [granting, responding].map(
      (set) => new Set(members.filter((name) => (set & (1 << memberIndexOf(name))) !== 0)),
    ) as [Set<string>, Set<string>];
    const overlapping = this.disabledRules.includes('joint-quorum')
      ? []
      : findOverlapping(this.membership, this.#peersOf(null));
    const isQuorum = granted.size >= majority(members.length) && hasJointQuorum(overlapping, granted, responded);
    this.#quorumResults.set(key, isQuorum);
    return isQuorum;
  }

  /** Whether a copy from `sources` also gives the master the locks of every overlapping membership. */
  coversOverlapping(member: number, sources: readonly number[]): boolean {
    const candidate = this.#masterViews[member] as MasterView;
    const sourceViews = sources.map((source) => this.#masterViews[source] ?? null).filter((view) => view !== null);
    return (
      this.disabledRules.includes('cover-overlapping') ||
      coversOverlapping(sourceViews, candidate, findOverlapping(this.membership, this.#peersOf(null)))
    );
  }

  /** Whether the master is a founder that copies from its peers first. */
  isFounderAfterCopy(member: number): boolean {
    return isFounderAfterCopy(this.decisionFor(member), this.#masterViews[member] as MasterView);
  }

  /** The peers from which such a founder takes an ordinary lock, whose TTL is within the guard. */
  lockSourcesOfFounder(member: number): readonly number[] {
    const lock = { key: 'key', token: '', ttlMs: this.membership.guardMs };
    const copiesAll = this.disabledRules.includes('founder-skips-locks');
    return this.#masterViews.flatMap((peer, index) => {
      return peer !== null && index !== member && (copiesAll || selectLocksToKeep(this.membership, peer)(lock))
        ? [index]
        : [];
    });
  }

  #decide(candidate: MasterView): AdmissionDecision {
    if (candidate.isPristine && this.disabledRules.includes('bootstrap-majority')) {
      return decideAdmission({ ...this.membership, members: [candidate.id] }, candidate, [], false);
    }
    const peers = this.#peersOf(candidate);
    const decision = decideAdmission(this.membership, candidate, peers, this.wasSeenActive);
    if (this.disabledRules.includes('both-masters-found') && isFounderAfterCopy(decision, candidate)) {
      return { kind: 'copy-locks' };
    }
    if (decision.kind !== 'await-membership-expiry' || !this.disabledRules.includes('await-membership-expiry'))
      return decision;
    return decideAdmission(
      this.membership,
      candidate,
      peers.map((view) => ({ ...view, guardState: { ...view.guardState, entries: candidate.guardState.entries } })),
      this.wasSeenActive,
    );
  }

  #peersOf(candidate: MasterView | null): readonly MasterView[] {
    return this.#masterViews.filter((view) => view !== null && view !== candidate) as MasterView[];
  }

  #toMasterView(record: MasterRecord, member: number): MasterView {
    const { incarnation, origin, hadKeys, hasOutlivedGuard, admitted, lapsed, copied, established } = record;
    const entries = this.memberships.flatMap((membership, index): [string, MembershipEntry][] => {
      const bit = 1 << index;
      return ((admitted | lapsed | copied) & bit) === 0 ? [] : [[membership.id, toEntry(record, membership, bit)]];
    });
    const longActive = this.memberships.filter((_, index) => (established & (1 << index)) !== 0);
    return {
      id: this.membership.members.find((name) => memberIndexOf(name) === member) ?? '',
      guardState: { ...EMPTY_GUARD_STATE, incarnation, origin, hadKeys, entries: Object.fromEntries(entries) },
      ballot: incarnation,
      hasOutlivedGuard,
      hasServed: false,
      hasRunForGuard: false,
      hasRestartedIdle: false,
      wasRecentlyReset: !hasOutlivedGuard && admitted === 0,
      mayBePromoted: false,
      isPristine: origin === 'pristine' && (admitted | lapsed) === 0,
      activeForMs: new Map(longActive.map(({ id }) => [id, LONG_MS])),
      heartbeatAgeMs: new Map(entries.map(([id]) => [id, 0])),
    };
  }
}

function isFounderAfterCopy(decision: AdmissionDecision, { ballot }: MasterView): boolean {
  return decision.kind === 'admit' && decision.founders.includes(afterCopy(ballot));
}

/** What a record says about the membership with this bit. */
function toEntry(record: MasterRecord, membership: Membership, bit: number): MembershipEntry {
  const inactiveStatus = (record.lapsed & bit) !== 0 ? 'lapsed' : 'pending';
  const prefix = `${membership.id} `;
  return {
    ...EMPTY_ENTRY,
    size: membership.members.length,
    status: (record.admitted & bit) !== 0 ? 'admitted' : inactiveStatus,
    founders: record.founders.filter((pair) => pair.startsWith(prefix)).map((pair) => pair.slice(prefix.length)),
    members: membership.members,
    copiedInto: (record.copied & bit) !== 0 ? record.incarnation : EMPTY_ENTRY.copiedInto,
  };
}

/** Longer than any restart guard. */
const LONG_MS = 1e9;

/** A lower-case letter is the same master as the upper-case one, under a different address. */
export const memberIndexOf = (name: string): number => name.toUpperCase().charCodeAt(0) - 65;
