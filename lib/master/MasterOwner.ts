import type { Observer } from '../observe/Observer';
import type { ScriptNeeds } from '../protocol/permissions';
import type { RunScript } from '../protocol/Script';
import type { ConnectionOwner } from './ServerConnection';
import type { ServerInfo } from '../protocol/ServerInfo';

/** Follows the replies of the masters, and decides how long each may take. See `SlowMasters`. */
interface ReplyTimeouts<Master> {
  timeoutMsOf(master: Master): number;
  onReply(master: Master, roundTripMs: number, wasOverdue: boolean): void;
  onDisconnected(master: Master): void;
}

/** What a master needs from the set of masters that it belongs to. */
export interface MasterOwner<Master> {
  readonly scriptNeeds: ScriptNeeds;
  readonly observer: Pick<Observer, 'warnOnce' | 'warnAboutSettings'>;
  masters(): readonly Master[];
  readonly connections: Pick<ConnectionOwner, 'hasSingleMaster' | 'sharedBatch' | 'connectTimeoutMs'>;
  slowMasters(): ReplyTimeouts<Master>;
  onMasterStateChange(master: Master): void;
  /**
   * Checks that the server behind a new connection is an independent master, and not a replica or a duplicate.
   *
   * @param signal aborted when the connection is lost or the preparation starts again
   * @throws MasterError if the server must not be used
   */
  checkIdentity(master: Master, server: ServerInfo, signal: AbortSignal): void;
  /** @throws MasterError if the server evicts keys, and the user has not accepted that */
  checkEviction(master: Master, server: ServerInfo): void;
  /**
   * Resolves when the server may vote. This can take as long as the restart guard.
   *
   * @param signal aborted when the connection is lost or the preparation starts again
   * @returns the admission proof
   * @throws MasterError if the admission has failed
   */
  admit(master: Master, server: ServerInfo, runScript: RunScript, signal: AbortSignal): Promise<string>;
  /** See `Grace.isActive`. It is always false if there are several masters. */
  isInGrace(): boolean;
  /** The proof to send until the admission; undefined if the restart guard is off. */
  placeholderProof(): string | undefined;
  /** Reads the master's guard record again, and calls `updateProof` if it is still admitted. */
  rereadGuard(master: Master): Promise<void>;
}
