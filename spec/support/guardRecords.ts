/** Reads and edits the guard records of real masters, for the specs of admission and recovery. */

import { GUARD_KEY } from '../../lib/protocol/constants';
import {
  decodeGuardState,
  encodeGuardState,
  type MembershipEntry,
  type GuardState,
} from '../../lib/protocol/guardRecord';
import { membershipField } from '../../lib/protocol/guardScripts';
import type { Master } from './Master';

type Commandable = Pick<Master, 'command'>;

/** The guard state of a master, or null if it has none. */
export async function guardStateOf(master: Commandable): Promise<GuardState | null> {
  return decodeGuardState(String(await master.command('HGET', GUARD_KEY, 'memory')));
}

/** The id of a master's current incarnation, or '' if it has no guard record. */
export async function incarnationOf(master: Commandable): Promise<string> {
  return (await guardStateOf(master))?.incarnation ?? '';
}

/** The ids of the memberships in a master's guard state, whatever their status. */
export async function membershipIdsOf(master: Commandable): Promise<readonly string[]> {
  const entries = Object.entries((await guardStateOf(master))?.entries ?? {});
  // Prefix-scoped entries belong to restricted ACL users, and are left out.
  return entries.filter(([, { isPrefixScoped }]) => !isPrefixScoped).map(([id]) => id);
}

/** Whether a master is admitted for a membership or still recovering; '' if it has no entry for it. */
export async function admissionFor(master: Commandable, membershipId: string): Promise<'admitted' | 'recovering' | ''> {
  const guardState = await guardStateOf(master);
  const entry = guardState?.entries[membershipId];
  if (entry === undefined) return '';
  const proof = await master.command('HGET', GUARD_KEY, membershipField(membershipId));
  return entry.status === 'admitted' && String(proof).startsWith(guardState?.incarnation ?? '')
    ? 'admitted'
    : 'recovering';
}

/** Like {@link admissionFor}, for a master that has only one membership. */
export async function admissionOf(master: Commandable): Promise<'admitted' | 'recovering' | ''> {
  const [membershipId = ''] = await membershipIdsOf(master);
  return admissionFor(master, membershipId);
}

/** The copy claim for a master's only membership, or '' if nobody is copying locks to it. */
export async function copyClaimOn(master: Commandable): Promise<string> {
  const [membershipId = ''] = await membershipIdsOf(master);
  const claim = await master.command('HGET', GUARD_KEY, `claim${membershipField(membershipId)}`);
  return typeof claim === 'string' ? claim : '';
}

/** Edits the guard state of a master. No process may write the record at the same time. */
export async function rewriteGuardState(
  master: Commandable,
  change: (guardState: GuardState) => GuardState,
): Promise<void> {
  const guardState = await guardStateOf(master);
  if (guardState === null) throw new Error('the master has no record');
  await master.command('HSET', GUARD_KEY, 'memory', encodeGuardState(change(guardState)));
}

/** Makes every heartbeat on a master look this much older, by the master's clock. */
export function ageHeartbeats(master: Commandable, ms: number): Promise<void> {
  return rewriteGuardState(master, ({ entries, ...guardState }) => {
    const older = Object.entries(entries).map(([id, entry]): [string, MembershipEntry] => {
      return [
        id,
        {
          ...entry,
          heartbeatReceipt: {
            heartbeatUptimeMs: entry.lastHeartbeat.uptimeMs,
            masterClockMs: entry.heartbeatReceipt.masterClockMs - ms,
          },
        },
      ];
    });
    return { ...guardState, entries: Object.fromEntries(older) };
  });
}

/** Makes a master's incarnation, and the waits for its admission, look this much older by the master's clock. */
export function ageIncarnation(master: Commandable, ms: number): Promise<void> {
  return rewriteGuardState(master, ({ startedAtMs, joinedAtMs, ...guardState }) => {
    const earlier = Object.entries(joinedAtMs ?? {}).map(([id, timeMs]) => [id, timeMs - ms] as const);
    return { ...guardState, startedAtMs: startedAtMs - ms, joinedAtMs: joinedAtMs && Object.fromEntries(earlier) };
  });
}
