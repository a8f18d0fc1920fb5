/**
 * Parses the query string of a Redis URI. There is no standard for it, so the names are those of other clients, which
 * lets services in several languages share one URI. Errors quote neither names nor values, because an unencoded `?` in
 * a password makes the rest of the password look like a query string.
 */
import { configError } from '../../../contract/configErrors';

/** The settings that a query string gives, under the keys that a connection section uses for them. */
export interface UriParameters {
  /** Keys of the `tls` section. */
  readonly tls: ReadonlyMap<string, string>;
  /** `sentinel_username` and `sentinel_password`. */
  readonly sentinel: ReadonlyMap<string, string>;
}

/** What a URI says before its query string. The flags also tell which groups of parameters its scheme allows. */
interface UriBase extends Readonly<Record<keyof UriParameters, boolean>> {
  readonly db: number | null;
}

type Pairs = readonly (readonly [name: string, value: string])[];

interface Parameter {
  /** The group and the key of the setting that the parameter stands for; null if it is in neither group. */
  readonly setting: readonly [group: keyof UriParameters, key: string] | null;
  /** Maps each allowed value to the value of the setting. Without it, any value is allowed and is used as it is. */
  readonly values?: ReadonlyMap<string, string>;
}

const choices = (values: Readonly<Record<string, string>>): ReadonlyMap<string, string> =>
  new Map(Object.entries(values));

const PARAMETERS = new Map<string, Parameter>([
  // From redis-py. Celery spells the values CERT_NONE and CERT_REQUIRED.
  [
    'ssl_cert_reqs',
    {
      setting: ['tls', 'reject_unauthorized'],
      values: choices({ none: 'false', required: 'true', cert_none: 'false', cert_required: 'true' }),
    },
  ],
  ['ssl_ca_certs', { setting: ['tls', 'ca'] }],
  ['ssl_certfile', { setting: ['tls', 'cert'] }],
  ['ssl_keyfile', { setting: ['tls', 'key'] }],
  // From go-redis.
  ['skip_verify', { setting: ['tls', 'reject_unauthorized'], values: choices({ true: 'false', false: 'true' }) }],
  // From the Python packages that introduced `redis+sentinel://`.
  ['sentinel_username', { setting: ['sentinel', 'sentinel_username'] }],
  ['sentinel_password', { setting: ['sentinel', 'sentinel_password'] }],
  // From ioredis. It is ignored, because Node.js tries both IP versions itself.
  ['family', { setting: null, values: choices({ 0: '', 4: '', 6: '' }) }],
  // From redis-py and go-redis. It is ignored, because the lock chooses the version of RESP itself.
  ['protocol', { setting: null, values: choices({ 2: '', 3: '' }) }],
  // These two must agree with the rest of the URI.
  ['ssl', { setting: null, values: choices({ true: '', false: '' }) }],
  ['db', { setting: null }],
]);

const REQUIRED_SCHEMES: Readonly<Record<keyof UriParameters, string>> = {
  tls: 'a TLS scheme, such as rediss://',
  sentinel: 'a Sentinel scheme, such as redis+sentinel://',
};

/**
 * @param key the setting that holds the URI, for messages
 * @param pairs the decoded names and values
 * @returns the settings, and the database that the path or the query string names
 * @throws ConfigException BAD_CONNECTION. An unknown parameter is never ignored, because it may select a database or
 * ask for TLS.
 */
export function readUriParameters(key: string, pairs: Pairs, base: UriBase): UriParameters & Pick<UriBase, 'db'> {
  const result = { tls: new Map<string, string>(), sentinel: new Map<string, string>() };
  const invalid = (problem: string): Error => configError(key, `has a query string ${problem}`);
  for (const [name, text] of pairs) {
    const parameter = PARAMETERS.get(name);
    if (parameter === undefined) {
      const supported = [...PARAMETERS.keys()].join(', ');
      throw invalid(`with an unknown parameter. Use only ${supported}`);
    }
    const { setting, values } = parameter;
    const value = values === undefined ? text : values.get(text.toLowerCase());
    if (value === undefined) throw invalid(`in which ${name} must be one of ${[...(values?.keys() ?? [])].join(', ')}`);
    if (setting === null) continue;
    const [group, settingKey] = setting;
    if (!base[group]) throw invalid(`with ${name}, which needs ${REQUIRED_SCHEMES[group]}`);
    if ((result[group].get(settingKey) ?? value) !== value)
      throw invalid(`in which ${name} contradicts an earlier parameter. Remove one of them`);
    result[group].set(settingKey, value);
  }
  // Either the parameter or the scheme is a mistake, and a wrong guess would send the password unencrypted.
  if (valuesOf(pairs, 'ssl').some((text) => text.toLowerCase() !== String(base.tls)))
    throw invalid(`in which ssl contradicts the scheme. Remove ssl. For TLS, use ${REQUIRED_SCHEMES.tls}`);
  return { ...result, db: readDatabase(valuesOf(pairs, 'db'), base.db, invalid) };
}

const valuesOf = (pairs: Pairs, wanted: string): readonly string[] =>
  pairs.flatMap(([name, text]) => (name === wanted ? [text] : []));

/** Clients disagree on whether the path or the parameter wins, so two different numbers are an error. */
function readDatabase(
  texts: readonly string[],
  inPath: number | null,
  invalid: (problem: string) => Error,
): number | null {
  if (!texts.every((text) => /^\d+$/.test(text))) throw invalid('in which db must be a whole number');
  const [db = null, other] = new Set([inPath ?? [], texts.map(Number)].flat());
  if (other === undefined) return db;
  throw invalid('in which db contradicts another database in the URI. Remove one of them');
}
