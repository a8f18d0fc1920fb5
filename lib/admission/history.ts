/**
 * Tells from the guard records whether a master may lack run markers that its peers have. Pure functions: no I/O and no
 * clock.
 *
 * Run markers outlive the entries of the membership that wrote them, so the masters of an idle service look like new
 * ones. But a crash vector stays for the whole incarnation, and so shows which memberships a master has served.
 */
import { hasBallot } from './crashVector';
import type { MasterView, Membership, MembershipId, OverlappingMembership } from './membership';

/**
 * Whether a master is new to its peers, or has lost data that they have kept. It is false for a new installation, and
 * for masters that were merely idle, because their first lock must not wait for a scan of all keys.
 *
 * A master that has served our membership counts as idle even if other lists of masters were used in between. See
 * docs/internals/safety.md, "Limits when a server is replaced".
 *
 * @param views the members that this process can reach, including `view`
 */
export function isBehindPeers(
  membership: Membership,
  view: MasterView,
  views: readonly MasterView[],
  overlapping: readonly OverlappingMembership[],
): boolean {
  // During a rolling update, the masters that the previous membership still uses are the ones that are up to date.
  const isInUse = ({ guardState }: MasterView): boolean =>
    overlapping.some(({ id }) => guardState.entries[id]?.status === 'admitted');
  if (views.some(isInUse)) return !isInUse(view);
  if (view.hasServed) return false;

  const peers = views.filter((peer) => peer !== view);
  const ownHistory = historyOf(membership, view, views);
  const hasMissedHistory = (peer: MasterView): boolean =>
    peer.hasServed || historyOf(membership, peer, views).some((id) => !ownHistory.includes(id));
  if (peers.some(hasMissedHistory)) return true;

  // A new master can also lack what no crash vector shows. A peer loses its vectors when it restarts with
  // its data. And a single master keeps none, so when A becomes AB, only its keys tell A from a new master.
  const hadNoRecord = ({ guardState }: MasterView): boolean => guardState.origin === 'pristine';
  const mayHaveBeenSingle = ({ guardState }: MasterView): boolean =>
    membership.members.length === 2 && guardState.hadKeys === true;
  const isUnused = hadNoRecord(view) && ownHistory.length === 0;
  return isUnused && peers.some((peer) => !hadNoRecord(peer) || mayHaveBeenSingle(peer));
}

/**
 * The memberships that a master has served in its incarnation, and that share at least half of their masters with ours.
 * Any other is an unrelated service, as in `findOverlapping`. The keys of a membership's crash vector show its members.
 * One of our masters that stores a vector for that membership counts as its member too, because its processes may have
 * reached the master under another address, and so listed it under another id.
 */
function historyOf({ members }: Membership, { guardState }: MasterView, views: readonly MasterView[]): MembershipId[] {
  return Object.entries(guardState.vectors ?? {}).flatMap(([id, vector]) => {
    const hasServed = hasBallot(guardState, id) && guardState.joinedAtMs?.[id] === undefined;
    const withVector = views.filter((view) => view.guardState.vectors?.[id] !== undefined).map((view) => view.id);
    const commonCount = members.filter((member) => member in vector || withVector.includes(member)).length;
    return hasServed && 2 * commonCount >= Math.max(members.length, Object.keys(vector).length) ? [id] : [];
  });
}
