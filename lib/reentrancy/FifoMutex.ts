/** Somebody who waits for a mutex. */
export interface MutexUser {
  readonly wake: () => void;
}

/** An in-process mutex that serves its users in order of arrival. A user that leaves is forgotten at once. */
export class FifoMutex<User extends MutexUser> {
  /** The owner, followed by the users that wait for their turn. */
  readonly #users = new Set<User>();
  readonly #watchers = new Set<MutexUser>();

  /** Null if the mutex is free. */
  get owner(): User | null {
    return this.#users.values().next().value ?? null;
  }

  /** Joins the queue. Unless the user becomes the owner at once, it is woken when it does. */
  join(user: User): void {
    this.#users.add(user);
  }

  /** Wakes the watcher when the mutex next becomes free, without giving it a position in the queue. */
  watch(watcher: MutexUser): void {
    this.#watchers.add(watcher);
  }

  /** Gives up the mutex, a position in its queue, or the wait for it to become free. */
  leave(user: User): void {
    const wasOwner = this.owner === user;
    this.#users.delete(user);
    this.#watchers.delete(user);
    if (!wasOwner) return;
    const next = this.owner;
    if (next !== null) return next.wake();
    for (const watcher of this.#watchers) {
      this.#watchers.delete(watcher);
      watcher.wake();
    }
  }
}
