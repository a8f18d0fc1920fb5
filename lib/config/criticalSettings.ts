/** Recognizes the settings that decide where locks are stored, who logs in, or whether traffic is encrypted. */
import { letterDistance, normalizeKey } from './Section';

export interface CriticalSetting {
  /** The key as the user wrote it, without what is nested under the setting. */
  readonly key: string;
  /** Our name for the setting. */
  readonly name: string;
  /** Completes the phrase "ignoring it could". */
  readonly risk: string;
  /** Replaces the usual advice, which is to set `name` in the connection. */
  readonly remedy: string | undefined;
}

/** Each setting, with the names that `ioredis`, `redis` (node-redis) and other libraries have for it. */
const PLACES: Readonly<Record<string, readonly string[]>> = {
  host: ['ip', 'hostname'],
  port: [],
  db: ['database'],
  uri: ['url'],
  path: ['socket'],
  key_prefix: ['prefix'],
  discovery_key: [],
  master_name: ['name'],
  role: [],
  connections: ['connection', 'hosts', 'uris', 'urls'],
  cluster: ['nodes', 'rootNodes', 'startupNodes'],
  sentinels: ['sentinelRootNodes'],
  natMap: ['nodeAddressMap', 'useSRVRecords'],
};
const LOGINS: Readonly<Record<string, readonly string[]>> = {
  username: ['user'],
  password: ['pass', 'passwd', 'auth', 'auth_pass'],
  sentinel_username: [],
  sentinel_password: [],
  credential: ['credentials', 'credentialsProvider', 'store_key'],
  'tls.cert': ['pfx'],
};
/** `tls.ts` finds the keys that contain these words. They are listed here so that a misspelling is found too. */
const ENCRYPTION: Readonly<Record<string, readonly string[]>> = { tls: ['ssl'] };

const REMEDIES: Readonly<Record<string, string>> = {
  path: 'Use a URI such as unix:///path',
  key_prefix: 'Use options.key_prefix',
  role: 'Remove it, because locks need the master',
  connections: 'List all masters in connections, at the top level of the configuration',
  natMap: 'Create a client with this setting, and pass the client as the connection',
  credential: 'Use one credential section, beside the connections',
};

const SPELLINGS = [
  { names: PLACES, risk: 'let two processes hold the same lock' },
  { names: LOGINS, risk: 'make the lock log in as another user' },
  { names: ENCRYPTION, risk: 'send the password unencrypted' },
].flatMap(({ names, risk }) =>
  Object.entries(names).flatMap(([name, others]) =>
    [name, ...others].map((spelling) => ({ spelling: normalizeKey(spelling), name, risk })),
  ),
);

/** Matches the sections in which clients nest their connection settings, and then the name of a setting. */
const NESTED_SETTING =
  /^(?:(?:redis|socket|auth|tls|ssl|defaults|\w*options?|(?:cluster|sentinels)\.\d+(?=\.(?!host$|port$)))\.)*([^.]*)/i;

/** A section with one of these names, such as `database`, belongs to another part of the application. */
const SINGLE_VALUES = ['host', 'port', 'db', 'uri', 'path', 'master_name', 'role', 'username', 'password'];

/** @returns the setting that a key stands for, under any library's name and even if it is slightly misspelt */
export function findCriticalSetting(fullKey: string): CriticalSetting | null {
  const [key = '', written = ''] = NESTED_SETTING.exec(fullKey) ?? [];
  const word = normalizeKey(written);
  // A short name may only have its letters transposed. Otherwise `cost` would pass for `host`.
  const found =
    SPELLINGS.find(({ spelling }) => spelling === word) ??
    SPELLINGS.find(({ spelling }) => letterDistance(word, spelling) <= (spelling.length < 7 ? 0 : 1));
  const isSection = !/^(?:\.\d+)?$/.test(fullKey.slice(key.length));
  if (found === undefined || (isSection && SINGLE_VALUES.includes(found.name))) return null;
  return { key, name: found.name, risk: found.risk, remedy: REMEDIES[found.name] };
}
