/** Finds the section of each connection, in whichever form the configuration lists them. */
import { configError } from '../../contract/configErrors';
import { describeNonUri } from '../input/configArguments';
import { Section } from '../Section';
import { ADDRESS_KEYS, SERVER_LIST_KEYS } from './ConnectionConfig';
import { REMOVE_EMPTY_ENTRY, splitUris, URI_SCHEME_PATTERN } from './uri/redisUri';

/**
 * Whether the top level itself describes a connection, as in the Pip.Services example with only `host` and `port`. A
 * blank address key counts too, so that the error says that the host is missing, as it would in a section.
 */
export function isConnection(topLevel: Section): boolean {
  const addressKeys = [...ADDRESS_KEYS, 'discovery_key', 'master_name'];
  return (
    addressKeys.some((key) => topLevel.raw(key) !== null) ||
    SERVER_LIST_KEYS.some((key) => topLevel.hasValueAtOrBelow(key))
  );
}

/**
 * Returns one section for each entry of `connections`, or for `connection`. A string entry is a URI, and `connections`
 * itself may be a string of URIs that are separated by commas or line breaks.
 *
 * @throws ConfigException BAD_CONNECTION for an empty or invalid entry, because skipping it would change the quorum.
 * The message omits the entry, which may be part of a password that contains a comma.
 */
export function connectionSections(root: Section): readonly Section[] {
  const list = root.textOrSection('connections');
  // As a list, the URIs come under the limit on the number of settings. Connecting to thousands of them would hang.
  if (list !== null) return connectionSections(Section.from({ connections: checkDatabases(splitUris(list)) }));
  const single = root.subsection('connection');
  const sectionIn = (parent: Section, name: string): Section => {
    const uri = parent.textOrSection(name);
    const section = parent.subsection(name);
    return uri === null && section.keys().length > 0 ? section : uriSection(section.path, uri ?? '');
  };
  const entries = root.subsection('connections');
  const names = entries.childNames();
  if (names.length > 0) return names.map((name) => sectionIn(entries, name));
  if (single.keys().some((key) => /^0(?:\.|$)/.test(key)))
    throw configError(single.path, 'is a list. Rename it to connections');
  return root.has('connection') || single.keys().length > 0 ? [sectionIn(root, 'connection')] : [];
}

/** Captures the database in the path of a URI, which may follow the name of a Sentinel group, or in its query. */
const NAMES_DATABASE = /:\/\/[^/?]+(?:\/[^/?]+)?\/(\d+)\/?(?:\?|$)|[?&]db=(\d+)/;

/** A database at the end of a list belongs to the last master alone, but looks as if it applied to all of them. */
function checkDatabases(uris: readonly string[]): readonly string[] {
  const [last, ...others] = uris.map((uri) => NAMES_DATABASE.exec(uri.trim())?.slice(1).join('')).reverse();
  if (!Number(last) || others.length === 0 || others.some((db) => db !== undefined)) return uris;
  throw configError(
    'connections',
    `names database ${last} only in its last URI, so the other masters would use database 0. Name the database in ` +
      'every URI. If processes already lock with this list, add /0 to the others, or stop all processes first',
  );
}

function uriSection(path: string, value: string): Section {
  const uri = value.trim();
  const setting = /^connections\.(host|ip|port|cluster)$/.exec(path)?.[1];
  const remedy =
    setting === undefined
      ? `Use redis://host:port (with %2C for a comma in a password), or a section with ${path}.host`
      : `Use connection.${setting} for a single connection, or make connections a list`;
  if (uri === '') throw configError(path, `is empty. ${setting === undefined ? REMOVE_EMPTY_ENTRY : remedy}`);
  if (!URI_SCHEME_PATTERN.test(uri)) throw configError(path, describeNonUri(uri, remedy));
  return new Section(path, new Map([['uri', uri]]));
}
