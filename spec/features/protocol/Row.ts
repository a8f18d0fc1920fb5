import type { RunScript, Script } from '../../../lib/protocol/Script';
import type { ScriptCall } from './calls';

/** The content of a key. `ttlMs` is -1 if the key never expires. */
export type Stored = { readonly ttlMs: number } & (
  | { readonly type: 'string'; readonly value: string }
  | { readonly type: 'hash'; readonly value: Readonly<Record<string, string>> }
  | { readonly type: 'zset'; readonly value: Readonly<Record<string, number>> }
);

/** All keys of a server, by name. */
export type Keys = Readonly<Record<string, Stored>>;

/** One rule of a script. Take its expected values from the protocol or the script's header, and never from a run. */
export interface Row {
  /** Completes a sentence that begins with the name of the script. */
  readonly rule: string;
  /** Default: no keys. */
  readonly before?: Keys;
  /** A state in which the server rejects writes: it has reached `maxmemory`, or it has become a replica. */
  readonly server?: 'full' | 'replica';
  /** ACL rules that restrict the caller, such as `-zadd`. */
  readonly acl?: string;
  /** Rewrites the script for another kind of server. */
  readonly adapt?: (script: Script) => Script;
  /** A call, or a function that makes calls and whose result counts as the reply. */
  readonly call: ScriptCall | ((run: RunScript, replicationId: string) => Promise<unknown>);
  /**
   * Servers word their errors differently, so only the code counts. A failed call gives `{ error: 'OOM' }`, for
   * example.
   */
  readonly reply: unknown;
  /** All keys after the call. Default: the same as before, with the same TTLs. */
  readonly after?: Keys;
  /** The channel and the text of each notification, in order. Default: none. */
  readonly messages?: readonly (readonly [string, string])[];
  /** For a rule about the cost of a call: how often the script runs each command. */
  readonly commands?: Readonly<Record<string, number>>;
}
