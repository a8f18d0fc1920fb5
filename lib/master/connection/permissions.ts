/** Turns the results of ACL permission checks into a message with the command that grants what is missing. */

import { THEN_SAVE_USERS } from '../../contract/remedies';
import { isKeySpecific, type MasterError } from '../../protocol/errors';
import type { PermissionCheck } from '../../protocol/permissions';

export interface FailedCheck {
  readonly check: PermissionCheck;
  readonly error: MasterError;
}

/**
 * @param checks all checks that were run
 * @param knownMissing ACL rules that are required, and were found to be missing in some other way
 * @returns a message that lists the missing permissions; null if no required one is missing
 */
export function describeMissingPermissions(
  checks: readonly PermissionCheck[],
  denied: readonly FailedCheck[],
  knownMissing: readonly string[],
  user: string,
): string | null {
  const deniedByAcl = denied.filter(({ error }) => error.kind === 'no-permission');
  const missingRules = (isRequired: boolean): readonly string[] =>
    deniedByAcl
      .filter(({ check }) => check.isRequired === isRequired)
      .flatMap(({ check, error }) => (isKeySpecific(error.message) ? (check.pattern ?? []) : check.permission));
  const required = [...new Set([...missingRules(true), ...knownMissing])];
  if (required.length === 0) return null;

  const optional = [...new Set(missingRules(false))].filter((rule) => !required.includes(rule));
  const optionalNote = optional.length === 0 ? '' : `, and the optional ${optional.join(' ')}`;
  const command = ['ACL SETUSER', ...[user, ...required, ...optional].map(shellQuote)].join(' ');
  const uncheckedNote = describeUncheckedPatterns(deniedByAcl, checks);
  return (
    `the ACL user lacks ${required.join(' ')}${optionalNote}; ` +
    `run this command, ${THEN_SAVE_USERS}: ${command}${uncheckedNote}`
  );
}

/**
 * Valkey 9.1 can restrict a user to certain databases. The message suggests no command, because a `db=` rule would
 * replace the databases that the user already has.
 *
 * @returns null if the user may use the database
 */
export function describeMissingDatabase(denied: readonly FailedCheck[], db: number): string | null {
  if (!denied.some(({ error }) => error.message.includes('access database'))) return null;
  return (
    `the ACL user may not use database ${db}; add ${db} to the user's databases (db=), or configure the db in ` +
    'which your other processes lock'
  );
}

/** Quotes a word so that it can be pasted into both redis-cli and a shell. */
export function shellQuote(word: string): string {
  if (/^[+\w.-]+$/.test(word)) return word;
  return word.includes("'") ? `"${word.replace(/["\\$`]/g, '\\$&')}"` : `'${word}'`;
}

/**
 * Redis checks the command before its keys. If every command that uses a key pattern is denied, we therefore cannot
 * tell whether the pattern is allowed, and have to mention it separately.
 */
function describeUncheckedPatterns(deniedByAcl: readonly FailedCheck[], checks: readonly PermissionCheck[]): string {
  const deniedCommands = deniedByAcl.filter(({ error }) => !isKeySpecific(error.message)).map(({ check }) => check);
  const checkedPatterns = checks.filter((check) => !deniedCommands.includes(check)).map(({ pattern }) => pattern);
  const unchecked = new Set(
    deniedCommands.flatMap(({ pattern }) => (checkedPatterns.includes(pattern) ? [] : (pattern ?? []))),
  );
  if (unchecked.size === 0) return '';
  return `. The user also needs ${[...unchecked].join(' ')}, which cannot be checked until these commands are allowed`;
}
