/** Fills in the Sentinel setup of examples/redis, as the comments of its files tell a user to. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const readExample = (name: string): string => readFileSync(join(__dirname, '../../examples/redis', name), 'utf8');

/** The files' name for their group, and their placeholders for the passwords, as settings of a connection. */
export const EXAMPLE_GROUP = {
  master_name: 'locks',
  password: 'REDIS_PASSWORD',
  sentinel_password: 'SENTINEL_PASSWORD',
} as const;

interface Address {
  readonly host: string;
  readonly port: number;
}

/** New values for settings, by the words that precede the value. With null, the setting is removed. */
export type Changes = Readonly<Record<string, string | number | null>>;

/** @throws Error if the file lacks a setting, because a test without that setting would then prove nothing */
export function changeSettings(config: string, changes: Changes): string {
  return Object.entries(changes).reduce((text, [name, value]) => {
    const line = new RegExp(`^${name} .*$`, 'm');
    if (!line.test(text)) throw new Error(`The file does not set ${name}`);
    return text.replace(line, () => (value === null ? '' : `${name} ${value}`));
  }, config);
}

/**
 * The text of server.conf, in which only addresses and paths are changed.
 *
 * @param master null for the server that starts as the master
 * @param dir by default, the server's working directory
 */
export function serverConfig(host: string, master: Address | null, dir = '.'): string {
  const replicaof = master && `${master.host} ${master.port}`;
  return changeSettings(readExample('server.conf'), { bind: host, dir: `"${dir}"`, replicaof });
}

/** The text of sentinel.conf, in which only addresses are changed. */
export function sentinelConfig(host: string, master: Address): string {
  const text = readExample('sentinel.conf');
  return changeSettings(text, { bind: host }).replace('MASTER_ADDRESS 6379', `${master.host} ${master.port}`);
}
