/** A failed package check. The message explains why the package cannot be released. */
export class CheckFailed extends Error {}

export function demand(condition, message) {
  if (!condition) throw new CheckFailed(message);
}
