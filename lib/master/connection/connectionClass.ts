/**
 * Loads the code that needs ioredis. Applications often mock that package in their unit tests. A mock lacks the classes
 * that this library extends, so a static import would throw even for `memory://`.
 */

import { ConfigException } from 'pip-services4-commons-node';
import { ErrorCode } from '../../contract/ErrorCode';
import type { Connection } from './Connection';

let loaded: typeof Connection | undefined;

/** @throws BAD_CONNECTION if ioredis has been replaced by a mock */
export function loadConnectionClass(): typeof Connection {
  try {
    return (loaded ??= (require('./Connection') as { readonly Connection: typeof Connection }).Connection);
  } catch (error) {
    // Extending a missing class throws a TypeError. Other errors, such as that of a missing file, explain themselves.
    if ((error as Error).name !== 'TypeError') throw error;
    const message =
      'The lock cannot connect, because the package ioredis lacks a class that it needs, probably because a mock has ' +
      'replaced it. In unit tests, give the lock a URI such as memory://test, or a client of ioredis-mock';
    throw new ConfigException(undefined, ErrorCode.BAD_CONNECTION, message).withCause(error as Error);
  }
}

/**
 * Loads the class while the package is being imported. By the time of the first connection, a test may have stubbed the
 * file system, so that Node cannot read the files, or reset the module registry, so that they would load a second copy
 * of the library.
 */
export function preloadConnectionClass(): void {
  try {
    loadConnectionClass();
  } catch {
    // A program that has mocked ioredis may never connect. If it does, `loadConnectionClass` throws the error again.
  }
}
