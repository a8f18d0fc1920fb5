/** Notices that discovery has returned too few of the masters that other processes use. */
import { majority } from '../config/majority';
import { MasterError } from '../protocol/errors';
import type { GuardRecord } from '../protocol/guardScripts';
import { hasExpiredByMasterClock } from './guardReading';
import { blockingSetSize, type Membership } from './membership';

/**
 * Refuses a master that belongs to a membership with a majority outside ours, as when we have one master of three or
 * two of five. Even a grant from all of our masters would not exclude its processes.
 *
 * @throws MasterError of the kind `incomplete`
 */
export function rejectIfIncomplete(address: string, record: GuardRecord, { members }: Membership): void {
  const whole = Object.values(record.state?.entries ?? {}).find(
    (entry) => blockingSetSize(entry.size) > members.length && !hasExpiredByMasterClock(entry, record),
  );
  if (whole === undefined) return;
  const problem = `is used by other processes as one of ${whole.size}, but discovery returned ${members.length}`;
  const quorum = majority(members.length);
  const remedy = `Make discovery return every master, or set options.quorum to ${quorum} if this is intended`;
  throw new MasterError(address, 'incomplete', `${problem}. ${remedy}`);
}
