/** Reads credentials from a configuration, and decides which of several sources applies. */
import { configError } from '../../contract/configErrors';
import type { Credentials, EndpointCredentials } from '../MasterEndpoint';
import { normalizeKey, type Section } from '../Section';

export const SENTINEL_AUTH_KEYS: readonly string[] = ['sentinel_username', 'sentinel_password'];
/** The keys for the credentials of a master and its Sentinels. They are valid in a connection and in a credential. */
export const AUTH_KEYS: readonly string[] = ['username', 'user', 'password', 'pass', ...SENTINEL_AUTH_KEYS];
export const CREDENTIAL_KEYS: readonly string[] = ['store_key', ...AUTH_KEYS];

/**
 * The credential keys in normalized spelling, so that `sentinelPassword` of `ioredis` works. `auth_pass` is from
 * `redis` 3.
 */
const AUTH_SPELLINGS = new Map([
  ...AUTH_KEYS.map((key) => [normalizeKey(key), key] as const),
  ['authpass', 'password'],
]);

/** Returns the entry of {@link AUTH_KEYS} that a key stands for, or null. */
export const authKeyOf = (key: string): string | null => AUTH_SPELLINGS.get(normalizeKey(key)) ?? null;

export function readCredentials(section: Section): EndpointCredentials {
  const keyOf = (names: readonly string[]): string | undefined =>
    names
      .flatMap((name) => [name, ...section.keys().filter((key) => authKeyOf(key) === name)])
      .find((key) => section.has(key));
  const read = (usernames: readonly string[], passwords: readonly string[]): Credentials => {
    const [usernameKey, passwordKey] = [keyOf(usernames), keyOf(passwords)];
    return Object.freeze({
      username: usernameKey === undefined ? null : section.text(usernameKey),
      password: passwordKey === undefined ? null : section.secret(passwordKey),
      ...(usernameKey !== undefined && !AUTH_KEYS.includes(usernameKey) && { isUsernameOptional: true as const }),
    });
  };
  return Object.freeze({
    credentials: read(['username', 'user'], ['password', 'pass']),
    sentinelCredentials: read(['sentinel_username'], ['sentinel_password']),
  });
}

export function hasPassword(section: Section): boolean {
  return Object.values(readCredentials(section)).some(({ password }: Credentials) => password !== null);
}

/**
 * Chooses the credentials for one master, or for its Sentinels. The first source that has a password wins. If it has no
 * username, it takes one from a source without a password, such as the URI `redis://app@host`.
 *
 * @param sources the candidates, in order of precedence
 * @param path the connection, for messages. They omit the usernames, because the word in `redis://word@host` is often a
 * password.
 * @throws ConfigException BAD_CONNECTION for a username without a password, or for two different usernames, because the
 * lock could authenticate as the wrong user
 */
export function chooseCredentials(
  sources: readonly EndpointCredentials[],
  field: keyof EndpointCredentials,
  path: string,
): Credentials {
  const candidates = sources.map((source) => source[field]);
  const winner = candidates.find(({ password }) => password !== null);
  // A complete login overrides the sources after it, such as a default `username` beside a URI.
  const considered = winner?.username ? candidates.slice(0, candidates.indexOf(winner) + 1) : candidates;
  const contributors = considered.filter((candidate) => candidate === winner || candidate.password === null);
  const required = contributors.filter(({ isUsernameOptional }) => !isUsernameOptional);
  const optional = winner && contributors.find((candidate) => candidate.username !== null)?.username;
  const [username = optional ?? null, other] = new Set(required.flatMap((candidate) => candidate.username ?? []));
  if (other !== undefined)
    throw configError(path, 'has two different usernames. Set the username and its password in one place');
  if (winner !== undefined || username === null) return { username, password: winner?.password ?? null };
  throw configError(
    path,
    'has a username but no password. ' +
      'Add the password (in a URI, use redis://user:password@host or redis://:password@host), ' +
      'or remove the username if the server has no password',
  );
}

/**
 * Returns the credential sections, or none if all of them are blank. A blank one among others is rejected, because
 * dropping it could leave a single credential, whose password would then be sent to every master.
 *
 * @throws ConfigException BAD_CONNECTION for an entry that is not a section, or has neither a password nor a store_key
 */
export function credentialSections(root: Section): readonly Section[] {
  for (const key of ['credentials', 'credential']) {
    if (root.has(key))
      throw configError(key, 'must be a section, but is a single value. For example, set credential.password');
  }
  const list = root.subsection('credentials');
  const scalarName = list.childNames().find((name) => list.has(name));
  if (scalarName !== undefined)
    throw configError(
      list.fullKey(scalarName),
      'must be a section, ' +
        'but is a single value. Use credentials.<name>.password, or credential.password for all masters',
    );
  const credentials = list.isBlank
    ? [root.subsection('credential')]
    : list.childNames().map((name) => list.subsection(name));
  if (credentials.every((section) => section.isBlank)) return [];
  const incomplete = credentials.find((section) => !section.has('store_key') && !hasPassword(section));
  if (incomplete === undefined) return credentials;
  throw configError(incomplete.path, 'has neither a password nor a store_key. Add one of them');
}
