/** Classifies the errors of a copy, and describes them for the operator. */
import { isKeySpecific, MasterError } from '../protocol/errors';
import type { Candidate } from '../master/Master';

/**
 * The advice for an operator whose ACL denies a key that a copy cannot leave out. A `key_prefix` helps, but it must be
 * the beginning that the lock keys already have. Any other would rename the locks in Redis, and old and new processes
 * would not exclude each other during the rollout.
 */
const DENIAL_REMEDY =
  'Let the ACL user read and write all keys of this database, or move the common beginning of your lock keys to ' +
  'options.key_prefix, so that their names in Redis stay the same';

/**
 * Whether a copy can be tried again on the same connection to its target. If the target itself fails, its `Master` must
 * reconnect. A denial or a key that holds other data is no reason for that, because a new connection would meet it too.
 */
export function isRetriable(error: unknown, target: Candidate): error is MasterError {
  if (!(error instanceof MasterError)) return false;
  return error.address !== target.address || error.kind === 'foreign-key' || isAclDenial(error);
}

/** Whether the copy failed for lack of a right, which another process may have. */
export function isAclDenial({ kind }: MasterError): boolean {
  return kind === 'no-permission';
}

/** Whether our ACL user is denied some key, as opposed to a command. */
export function deniesKey(error: MasterError): boolean {
  return isAclDenial(error) && isKeySpecific(error.message);
}

export function describeError({ address, message }: MasterError): string {
  return `${address}: ${message}`;
}

/** A sentence to append to the message about a copy that has ended with these errors; empty if there is no advice. */
export function remedyFor(errors: readonly MasterError[]): string {
  return errors.some(deniesKey) ? `. ${DENIAL_REMEDY}` : '';
}
