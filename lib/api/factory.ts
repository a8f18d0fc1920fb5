/** The factory through which a Pip.Services container creates the lock. */
import { InternalException } from 'pip-services4-commons-node';
import type { IFactory } from '../contract/component';
import { ErrorCode } from '../contract/ErrorCode';
import { Descriptor } from '../contract/Descriptor';
import { RedisLock } from './RedisLock';

/**
 * A Pip.Services factory that creates a {@link RedisLock} for `pip-services:lock:redlock:*:1.0`. It also serves
 * `pip-services:lock:redis:*:1.0`, so a container that uses the single-node lock can keep its configuration.
 */
export class DefaultRedlockFactory implements IFactory {
  readonly #descriptors = ['redlock', 'redis'].map((kind) => new Descriptor('pip-services', 'lock', kind, '*', '1.0'));

  /** @returns the descriptor that matches the locator, or null if this factory cannot create it */
  canCreate(locator: unknown): unknown {
    return this.#descriptors.find((descriptor) => descriptor.equals(locator)) ?? null;
  }

  /**
   * Creates an unconfigured `RedisLock`.
   *
   * @throws `CANNOT_CREATE` if the locator matches neither descriptor
   */
  create(locator: unknown): RedisLock {
    if (this.canCreate(locator) !== null) return new RedisLock();
    throw new InternalException(
      undefined,
      ErrorCode.CANNOT_CREATE,
      `DefaultRedlockFactory cannot create ${String(locator)}. Pass a Descriptor such as ` +
        'pip-services:lock:redlock:default:1.0',
    );
  }
}
