/** Reports a list that `ConfigParams.fromTuples` ignores. No lock exists at that point, and so no logger either. */
import { sharedValue } from './copies';
import { STOP_FIRST } from './remedies';

const IGNORED_LIST =
  'ConfigParams.fromTuples has ignored a list, because none of its keys is a host, uri or discovery_key. To apply ' +
  `its settings, write fromTuples(...list). A new key_prefix, db or address moves the locks. ${STOP_FIRST}`;

/** The warnings that any copy of the package has emitted in this process. */
export const tupleWarnings: Set<string> = sharedValue('tupleWarnings', () => new Set<string>());

export function warnOfIgnoredList(): void {
  if (!tupleWarnings.has(IGNORED_LIST)) process.emitWarning(IGNORED_LIST, 'RedisLockWarning');
  tupleWarnings.add(IGNORED_LIST);
}
