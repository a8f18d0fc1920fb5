/** Decodes the replies, common to several scripts, with which a master declines to vote. */
import { MasterError, notAdmittedError } from './errors';
import { unexpectedReplyError } from './replies';
import { NOT_ADMITTED_REPLY } from './constants';

/** A reply that counts neither for nor against a lock. */
export interface Abstention {
  readonly kind: 'none';
  readonly error: MasterError;
}

/**
 * Returns the reason why a master did not vote. Any reply that the calling decoder does not expect ends up here,
 * because a proxy or a faulty server may send anything, and that must never count as a vote.
 *
 * @param status the first element of the reply
 */
export function abstentionError(address: string, status: unknown): MasterError {
  if (status === NOT_ADMITTED_REPLY) return notAdmittedError(address);
  if (status === 'unclear') return new MasterError(address, status, 'has several tokens for the key');
  return unexpectedReplyError(address, status);
}
