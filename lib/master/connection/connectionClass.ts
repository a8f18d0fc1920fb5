/**
 * Loads the code that needs ioredis. Applications often mock that package in their unit tests. A mock lacks the classes
 * that this library extends, so a static import would throw even for `memory://`.
 */

import type { Connection } from './Connection';

let loaded: typeof Connection | undefined;

export function loadConnectionClass(): typeof Connection {
  return (loaded ??= (require('./Connection') as { readonly Connection: typeof Connection }).Connection);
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
