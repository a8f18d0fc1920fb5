/** Finds the orphaned locks on a key. Every attempt of a job asks for them, and an outage leaves any number. */

/** A popular key gains an orphan with each release of an outage, although few of them can really be on the master. */
const MAX_PER_KEY = 32;

interface IndexedOrphan {
  readonly keys: readonly string[];
  readonly isCopy?: boolean;
}

/** An orphan that does not fit is still deleted. Until then, a refusal that it causes passes for another holder's. */
export class OrphanIndex<Orphan extends IndexedOrphan> {
  readonly #byKey = new Map<string, Orphan[]>();

  on(key: string): readonly Orphan[] {
    return this.#byKey.get(key) ?? [];
  }

  add(orphan: Orphan): void {
    for (const key of orphan.keys) {
      // Unlike `push` and a spread, `concat` reserves no room for more elements, which most keys never get.
      const orphans = this.on(key).concat(orphan);
      this.#byKey.set(key, orphans);
      if (orphans.length <= MAX_PER_KEY) continue;
      // The oldest possible copy makes room, because a recovery usually ends the outage. Of the other orphans, the
      // oldest ones stay, because the master has granted those before it failed.
      const oldestCopy = orphans.findIndex(({ isCopy }) => isCopy === true);
      orphans.splice(oldestCopy === -1 ? MAX_PER_KEY : oldestCopy, 1);
    }
  }

  delete(orphan: Orphan): void {
    for (const key of orphan.keys) {
      const orphans = this.#byKey.get(key) ?? [];
      const position = orphans.indexOf(orphan);
      if (position !== -1) orphans.splice(position, 1);
      if (orphans.length === 0) this.#byKey.delete(key);
    }
  }
}
