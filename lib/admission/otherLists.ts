/** Tells an operator which other memberships have left a heartbeat on our masters. No vote depends on this. */
import type { Candidate } from '../master/Master';
import type { GuardRecord } from '../protocol/guardScripts';
import { receiptTimeMs } from './AgeTracker';
import { hasExpiredByMasterClock } from './guardReading';
import type { Membership } from './membership';

/** Another list of masters that has been used within its settling time. */
export interface OtherList {
  readonly size: number;
  /** The addresses of those that are ours too. The others are stored only as hashes. */
  readonly shared: readonly string[];
  /** The age of its latest heartbeat, by the clock of the master that has it. */
  readonly lastUsedAgoMs: number;
}

/** @param masters in the order of `own.members` */
export function findOtherLists(
  own: Membership,
  masters: readonly Candidate[],
  records: readonly (readonly [Candidate, GuardRecord])[],
): readonly OtherList[] {
  const heartbeats = records.flatMap(([master, record]) =>
    Object.values(record.state?.entries ?? {}).flatMap((entry) => {
      const ageMs = record.time.clockMs - (receiptTimeMs(entry) ?? entry.lastHeartbeat.wallMs);
      return hasExpiredByMasterClock(entry, record) ? [] : [{ ...entry, master, ageMs }];
    }),
  );
  // An entry for one key prefix has an id of its own, but lists the same members.
  const byList = Map.groupBy(heartbeats, ({ members }) => members.toSorted().join());
  byList.delete(own.members.toSorted().join());
  return [...byList.values()].map((group) => {
    // A process may reach one of our masters under another address, so a master with its heartbeat counts too.
    const isShared = (master: Candidate, index: number): boolean =>
      group.some((each) => each.master === master || each.members.includes(own.members[index] ?? ''));
    return {
      size: Math.max(...group.map(({ size }) => size)),
      shared: masters.filter(isShared).map(({ address }) => address),
      lastUsedAgoMs: Math.max(0, Math.round(Math.min(...group.map(({ ageMs }) => ageMs)))),
    };
  });
}
