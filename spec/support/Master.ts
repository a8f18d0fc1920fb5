/**
 * One Redis master for the specs. Every implementation offers the same faults, whether it controls a process, a
 * container or a proxy.
 */
export interface Master {
  readonly host: string;
  readonly port: number;
  /** `redis://host:port`, with the password if the master was started with `--requirepass`. */
  readonly uri: string;
  /** Sends one command on a new connection. Rejects with the error of the reply or of the socket. */
  command(...args: readonly (string | number)[]): Promise<unknown>;
  /** Makes the master hang: connections stay open, but it does not reply. */
  pause(): Promise<void>;
  /** Resumes a paused master, which then executes the commands that it received meanwhile. Otherwise does nothing. */
  resume(): Promise<void>;
  /** Kills the master, and resolves when it has exited. Does nothing if it is already dead. */
  kill(): Promise<void>;
  /** Starts a dead master on the same port, with its persisted data. Does nothing if it is running. */
  start(): Promise<void>;
  /** {@link Master.kill} and {@link Master.start}. */
  restart(): Promise<void>;
  /** Like {@link Master.restart}, without the persisted data. */
  restartEmpty(): Promise<void>;
  /** Shuts the master down for good, whatever its state, and removes its files. */
  stop(): Promise<void>;
}

export interface MasterOptions {
  /**
   * Command-line arguments for redis-server, such as `['--appendonly', 'yes']`. By default, the master has no
   * persistence and no password.
   */
  readonly args?: readonly string[];
}

/** Arguments for a master without a password and without persistence. */
export const BARE_ARGS: readonly string[] = ['--save', '', '--appendonly', 'no', '--protected-mode', 'no'];

/** The settings for `CONFIG SET` that correspond to the arguments. */
export function settingsOf(args: readonly string[]): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  let name = '';
  for (const arg of args) {
    if (arg.startsWith('--')) settings.set((name = arg.slice(2)), '');
    else settings.set(name, `${settings.get(name) ?? ''} ${arg}`.trim());
  }
  return settings;
}

/** The URI of a master on this machine. */
export function uriOf(port: number, password?: string, host = '127.0.0.1'): string {
  return password === undefined
    ? `redis://${host}:${port}`
    : `redis://:${encodeURIComponent(password)}@${host}:${port}`;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

/** The addresses of masters, for the `connections` of a configuration. */
export function addressesOf(
  masters: readonly (Partial<Address> & { readonly port: number; readonly uri?: string })[],
): readonly Address[] {
  const inMemory = masters.find(({ uri }) => uri?.startsWith('memory://'));
  // A `memory://` URI must be the only connection.
  if (inMemory !== undefined) return [{ uri: inMemory.uri }] as unknown as readonly Address[];
  return masters.map(({ host = '127.0.0.1', port }) => ({ host, port }));
}
