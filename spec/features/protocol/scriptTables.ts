import type { Row } from './Row';
import { ACQUIRE_MULTI_ROWS } from './tables/acquireMulti';
import { ACQUIRE_MUTEX_ROWS } from './tables/acquireMutex';
import { ACQUIRE_PERMIT_ROWS } from './tables/acquirePermit';
import { ACQUIRE_READER_ROWS } from './tables/acquireReader';
import { ASSIGN_RUN_ID_ROWS } from './tables/assignRunId';
import { CHECK_GUARD_WRITE_ROWS } from './tables/checkGuardWrite';
import { CHECK_LOCKS_ROWS } from './tables/checkLocks';
import { DELETE_ORPHAN_ROWS } from './tables/deleteOrphan';
import { DELETE_PLAIN_KEYS_ROWS } from './tables/deletePlainKeys';
import { EXTEND_ROWS } from './tables/extend';
import { LEAVE_QUEUES_ROWS } from './tables/leaveQueues';
import { MERGE_LOCKS_ROWS } from './tables/mergeLocks';
import { PROBE_RESTRICTIONS_ROWS } from './tables/probeRestrictions';
import { PROBE_WRITES_ROWS } from './tables/probeWrites';
import { READ_GUARD_ROWS } from './tables/readGuard';
import { READ_KEY_ROWS } from './tables/readKey';
import { READ_LOCKS_ROWS } from './tables/readLocks';
import { RELEASE_ROWS } from './tables/release';
import { REPAIR_ROWS } from './tables/repair';
import { START_GRACE_ROWS } from './tables/startGrace';
import { VERIFY_ROWS } from './tables/verify';
import { WRITE_BACK_ROWS } from './tables/writeBack';
import { WRITE_FENCING_TOKEN_ROWS } from './tables/writeFencingToken';
import { WRITE_GUARD_ROWS } from './tables/writeGuard';
import { WRITE_PLAIN_KEYS_ROWS } from './tables/writePlainKeys';
import type { ScriptName } from './TableServer';

/** The type makes a new script fail to compile until it has a table. */
export const TABLES: Readonly<Record<ScriptName, readonly Row[]>> = {
  acquireMutex: ACQUIRE_MUTEX_ROWS,
  acquireMulti: ACQUIRE_MULTI_ROWS,
  acquireReader: ACQUIRE_READER_ROWS,
  acquirePermit: ACQUIRE_PERMIT_ROWS,
  extend: EXTEND_ROWS,
  release: RELEASE_ROWS,
  deleteOrphan: DELETE_ORPHAN_ROWS,
  leaveQueues: LEAVE_QUEUES_ROWS,
  repair: REPAIR_ROWS,
  verify: VERIFY_ROWS,
  checkLocks: CHECK_LOCKS_ROWS,
  writeFencingToken: WRITE_FENCING_TOKEN_ROWS,
  mergeLocks: MERGE_LOCKS_ROWS,
  readLocks: READ_LOCKS_ROWS,
  readKey: READ_KEY_ROWS,
  readGuard: READ_GUARD_ROWS,
  writeGuard: WRITE_GUARD_ROWS,
  startGrace: START_GRACE_ROWS,
  writeBack: WRITE_BACK_ROWS,
  assignRunId: ASSIGN_RUN_ID_ROWS,
  checkGuardWrite: CHECK_GUARD_WRITE_ROWS,
  probeWrites: PROBE_WRITES_ROWS,
  probeRestrictions: PROBE_RESTRICTIONS_ROWS,
  writePlainKeys: WRITE_PLAIN_KEYS_ROWS,
  deletePlainKeys: DELETE_PLAIN_KEYS_ROWS,
};

export const SCRIPT_NAMES = Object.keys(TABLES) as readonly ScriptName[];
