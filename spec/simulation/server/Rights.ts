import { DEFAULT_USER, KEY_DENIED_IN_SCRIPT, keysOf, mayAccess, WRITE_ERRORS } from './rejections';

/** A command that an ACL user may lack, or the right to write the keys outside its own prefix. */
export type Right = 'info' | 'client' | 'scan' | 'write others';

/** An ACL user that may read every key. */
export interface User {
  readonly name: string;
  /** The rights that it lacks at the start of a schedule. */
  readonly lacks: readonly Right[];
}

/** The rights of the ACL users, which all servers share. As in Redis, a change applies to open connections at once. */
export class Rights {
  readonly #users = new Map<string, { readonly keyPrefix: string; readonly lacks: Set<string> }>();

  /** Adds a user, unless it exists. */
  add({ name, lacks }: User, keyPrefix: string): void {
    if (!this.#users.has(name)) this.#users.set(name, { keyPrefix, lacks: new Set(lacks) });
  }

  set(user: string, right: Right, isGranted: boolean): void {
    this.#users.get(user)?.lacks[isGranted ? 'delete' : 'add'](right);
  }

  mayRun(user: string, command: string): boolean {
    return this.#users.get(user)?.lacks.has(command.toLowerCase()) !== true;
  }

  mayAccess(name: string, keys: readonly string[], isWrite: boolean): boolean {
    const user = this.#users.get(name);
    const isConfined = isWrite && user?.lacks.has('write others') === true;
    const owner = user === undefined ? name : isConfined ? user.keyPrefix : DEFAULT_USER;
    return keys.every((key) => mayAccess(owner, key));
  }

  /** The error for a command that a script of this user may not run, or null. */
  denialInScript(user: string, command: string, args: readonly string[], isWrite: boolean): string | null {
    if (!this.mayRun(user, command)) return WRITE_ERRORS.NOPERM;
    return this.mayAccess(user, keysOf(command, args), isWrite) ? null : KEY_DENIED_IN_SCRIPT;
  }
}
