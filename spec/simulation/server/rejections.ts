/** The errors with which a server rejects writes, or access to keys outside an ACL user's patterns. */

/** The reason why a server rejects writes, named after the Redis error code. */
export type WriteError = 'OOM' | 'NOREPLICAS' | 'MISCONF' | 'READONLY' | 'NOPERM';

export const WRITE_ERRORS: Readonly<Record<WriteError, string>> = {
  OOM: "OOM command not allowed when used memory > 'maxmemory'.",
  NOREPLICAS: 'NOREPLICAS Not enough good replicas to write.',
  MISCONF: 'MISCONF Redis is configured to save RDB snapshots, but it is currently unable to persist to disk.',
  READONLY: "READONLY You can't write against a read only replica.",
  // Within a script, Redis 7.0 does not begin this error with NOPERM.
  NOPERM: "ERR The user executing the script can't run this command or subcommand",
};

/** The ACL user without restrictions. */
export const DEFAULT_USER = 'default';

/** Whether a user may access a key. Every user but the default one is named after its allowed prefix. */
export function mayAccess(user: string, key: string): boolean {
  if (user === DEFAULT_USER) return true;
  // In a cluster, every key starts with the hash tag of a voting slot.
  const name = key.replace(/^\{redlock:\d+\}/, '');
  return [...SHARED, user].some((beginning) => name.startsWith(beginning));
}

/** The library's own keys, which every user may access. */
const SHARED = ['redlock:guard', 'redlock:waiting:'];

export const KEY_DENIED = 'NOPERM this user has no permissions to access one of the keys used as arguments';

/** Redis 7.0 uses different wording within a script. */
export const KEY_DENIED_IN_SCRIPT =
  "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments";

/** The keys among the arguments of a command. */
export function keysOf(command: string, args: readonly string[]): readonly string[] {
  const name = command.toLowerCase();
  if (WITHOUT_KEYS.includes(name)) return [];
  return OF_KEYS_ONLY.includes(name) ? args : args.slice(0, 1);
}

const WITHOUT_KEYS = ['info', 'dbsize', 'scan', 'time', 'publish', 'pubsub'];
const OF_KEYS_ONLY = ['exists', 'del'];
