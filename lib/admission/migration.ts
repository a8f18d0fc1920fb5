/**
 * Converts a guard record of format 1 or of early format 2, so that no other code of the admission meets such a
 * record. Its processes must have stopped, because nothing waits for their rounds or recoveries.
 *
 * Locks, run markers and the fencing counter are stored alike in all formats, and stay as they are. But an old record
 * cannot show that its master has lost none of them. So it becomes that of a master which has restarted while our
 * membership was active: the master waits out a quarantine, and then copies from its peers.
 */
import { decodeEarlyEntries, EMPTY_ENTRY, type MembershipEntry } from '../protocol/guardRecord';
import { type GuardRecord, guardOverrideField, writeGuardRecord } from '../protocol/guardScripts';
import type { AdmissionContext } from './guardReading';
import { startIncarnation } from './incarnationRules';
import type { Membership } from './membership';

/** @returns whether the record was an old one, and must be read again */
export async function migrateOldRecord(
  { master, server, runScript }: AdmissionContext,
  record: GuardRecord,
  membership: Membership,
): Promise<boolean> {
  if (record.state !== null) return false;
  const format1 = record.stateText === '' ? record.format1 : null;
  const oldEntries = format1 === null ? decodeEarlyEntries(record.stateText) : {};
  if (oldEntries === null) return false;

  // In format 1, an operator overwrote the guard itself, and it never expired. So it becomes an override.
  const overrideMs = format1?.guardMs ?? null;
  if (overrideMs !== null) {
    await master.connection.call('HSET', master.guardKey, guardOverrideField(membership), overrideMs);
  }
  const { id, members, addressHash, prefixScopedHash } = membership;
  const { guardMs } = oldEntries[addressHash] ?? oldEntries[prefixScopedHash] ?? membership;
  const entry: MembershipEntry = { ...EMPTY_ENTRY, status: 'lapsed', members, size: members.length, guardMs };
  const state = { ...startIncarnation(null, server), startedAtMs: record.time.clockMs, entries: { [id]: entry } };
  await writeGuardRecord(runScript, record, state);
  return true;
}
