import type { ConnectionOwner } from '../../lib/master/connection/Connection';

/** The owner of a connection that ignores every event but the opening, and cannot renew a proof. */
export function passiveOwner(onConnected: () => void): ConnectionOwner {
  return {
    onConnected,
    onDisconnected: () => {},
    onOverdue: () => {},
    onScriptMissing: () => false,
    onMessage: () => {},
    renewProof: async () => null,
  };
}
