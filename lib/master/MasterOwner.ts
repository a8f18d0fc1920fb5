import type { HandshakeOwner } from './Handshake';
import type { Ask, Master } from './Master';
import type { DueOrphan } from './OrphanedLocks';
import type { ServerInfo } from './ServerInfo';

/** All masters of a lock, as far as one of them needs to know them. */
export interface MasterOwner extends HandshakeOwner {
  /** An orphaned lock was deleted, from so many keys. */
  onReclaimed(master: Master, orphan: DueOrphan, count: number): void;
  onMasterState(master: Master): void;
  /**
   * Checks that the server behind a new connection is a master of its own.
   *
   * @param signal fires when the connection is lost
   * @throws MasterError when it is not
   */
  identify(master: Master, server: ServerInfo, signal: AbortSignal): void;
  /**
   * Resolves when the server behind a new connection may vote.
   *
   * @param signal fires when the connection is lost
   * @returns the proof for each vote, the last argument of every script
   * @throws MasterError when it may not. Then the master is connected to again
   */
  admit(master: Master, server: ServerInfo, ask: Ask, signal: AbortSignal): Promise<string>;
}
