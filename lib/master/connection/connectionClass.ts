/**
 * Defers loading ioredis until the first real connection is needed. Applications often mock that package in their unit
 * tests. A mock lacks the classes that this library extends, so a static import would throw even for `memory://`.
 */

import type { Connection } from './Connection';

export function loadConnectionClass(): typeof Connection {
  return (require('./Connection') as { readonly Connection: typeof Connection }).Connection;
}
