/** An example of a resource that checks fencing tokens. See docs/fencing.md. */
import { randomUUID } from 'node:crypto';
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Lease } from 'pip-services4-redlock-node';

/** The caller has lost its lock, and a later holder has already read or written. */
export class StaleTokenError extends Error {}

type Holder = Pick<Lease, 'fencingToken'>;

/** A file with a holder's content, or an empty one that says that the holder has read. */
type Kind = 'version' | 'claim';

/**
 * A file that only the most recent holder of a lock can write. Each holder writes to `<path>.<token>`, and the version
 * with the highest fencing token is the current content. The data and the token therefore change in one atomic step,
 * and a late write overwrites nothing.
 */
export class FencedFile {
  constructor(private readonly path: string) {}

  /**
   * Returns the current content, or null if nothing has been written.
   *
   * @param lease Pass it if you will write something that depends on the result. The read then claims the file. Without a
   * claim, the previous holder could still write after your read, and your write would erase that update.
   * @throws StaleTokenError if a lease is given, and a later holder has already read or written
   */
  async read(lease?: Holder): Promise<string | null> {
    if (lease !== undefined) await this.#add('claim', tokenOf(lease), '');
    for (;;) {
      const token = Math.max(...(await this.#list()).version);
      if (token === -Infinity) return null;
      const text = await readFile(this.#pathOf('version', token), 'utf8').catch(nullIfMissing);
      // If the version has disappeared, a later holder has replaced it, so try again.
      if (text !== null) return text;
    }
  }

  /**
   * @throws StaleTokenError if a later holder has already read or written. If that holder arrives during this call, the
   * write may still take effect, as may a database write that times out. A write that succeeds is never lost.
   */
  async write(lease: Holder, text: string): Promise<void> {
    await this.#add('version', tokenOf(lease), text);
  }

  async #add(kind: Kind, token: number, text: string): Promise<void> {
    await this.#check(token);
    const draft = `${this.path}.draft-${randomUUID()}`;
    await writeFile(draft, text);
    await rename(draft, this.#pathOf(kind, token));
    await this.#removeOutdated();
    // Check again, because a later holder may have arrived between the first check and the rename.
    await this.#check(token);
  }

  async #check(token: number): Promise<void> {
    const { version, claim } = await this.#list();
    const highest = Math.max(...version, ...claim);
    if (token < highest) throw new StaleTokenError(`The fencing token ${token} is older than ${highest}`);
  }

  /** Keeps the current version, and the highest claim if its holder has not written yet. */
  async #removeOutdated(): Promise<void> {
    const { version, claim } = await this.#list();
    const [current, lastClaim] = [Math.max(...version), Math.max(...claim)];
    const outdated = [
      ...version.filter((token) => token < current).map((token) => this.#pathOf('version', token)),
      ...claim.filter((token) => token < lastClaim || token <= current).map((token) => this.#pathOf('claim', token)),
    ];
    for (const path of outdated) await rm(path, { force: true });
  }

  /** The tokens of the existing files of each kind. */
  async #list(): Promise<Record<Kind, readonly number[]>> {
    const prefix = `${basename(this.path)}.`;
    const names = (await readdir(dirname(this.path))).filter((name) => name.startsWith(prefix));
    const tokens = (suffix: RegExp): readonly number[] =>
      names.flatMap((name) => suffix.exec(name.slice(prefix.length))?.[1] ?? []).map(Number);
    return { version: tokens(/^(\d+)$/), claim: tokens(/^(\d+)\.claim$/) };
  }

  #pathOf(kind: Kind, token: number): string {
    return kind === 'claim' ? `${this.path}.${token}.claim` : `${this.path}.${token}`;
  }
}

function tokenOf({ fencingToken }: Holder): number {
  if (fencingToken === null) throw new TypeError('The lease was acquired without `fencing: true`');
  return fencingToken;
}

function nullIfMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT') return null;
  throw error;
}
