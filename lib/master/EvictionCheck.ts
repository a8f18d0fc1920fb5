/**
 * Notices that a server has begun to evict keys since the handshake, after a CONFIG SET or a change at its provider.
 *
 * Such a master gets no new locks. But it stays ready, like one that is out of memory, so that the locks which it has
 * can still be extended and released.
 */
import { MasterError } from '../protocol/errors';
import { parseServerInfo, type ServerInfo } from '../protocol/ServerInfo';
import type { ServerConnection } from './ServerConnection';

/** For how long a reading of the eviction policy is trusted. */
const POLICY_TRUSTED_MS = 30_000;

/** The same while the server evicts, because its operator is then waiting for a change to take effect. */
const EVICTION_TRUSTED_MS = 5_000;

interface EvictionOwner {
  /** @throws MasterError if the server evicts keys, and the user has not accepted that */
  check(server: ServerInfo): void;
  onEvicting(error: MasterError): void;
}

export class EvictionCheck {
  /** Set while the server is known to evict keys. */
  error: MasterError | null = null;
  /** When the server was last asked for its policy, on the monotonic clock. */
  #readAtMs = -Infinity;

  constructor(
    private readonly connection: Pick<ServerConnection, 'call'>,
    private readonly handshake: { server: ServerInfo | null },
    private readonly owner: EvictionOwner,
  ) {}

  /** @throws MasterError if the server must not be used */
  onHandshake(server: ServerInfo): void {
    this.owner.check(server);
    this.error = null;
    this.#readAtMs = performance.now();
  }

  /**
   * Reads the policy again if that is due. The question goes ahead of the script, so its answer is known before that
   * script's vote. A timer would make idle processes send commands, and would never let a test's fake timers run out.
   */
  beforeScript(nowMs: number): void {
    if (nowMs - this.#readAtMs <= (this.error === null ? POLICY_TRUSTED_MS : EVICTION_TRUSTED_MS)) return;
    this.#readAtMs = nowMs;
    void this.#readPolicy();
  }

  async #readPolicy(): Promise<void> {
    const { server } = this.handshake;
    // A server that has not reported its policy may deny INFO, and each denial would appear in its ACL LOG.
    if (server === null || server.maxmemoryPolicy === null) return;
    try {
      const info = await this.connection.call('INFO', 'memory');
      const { maxmemoryPolicy, mayHaveMemoryLimit } = parseServerInfo(String(info), null, null);
      if (maxmemoryPolicy === null || this.handshake.server !== server) return;
      this.handshake.server = { ...server, maxmemoryPolicy, mayHaveMemoryLimit };
      this.owner.check(this.handshake.server);
      this.error = null;
    } catch (error) {
      // After any other error, the last reading stands. A new connection reads the policy in its handshake.
      if (!(error instanceof MasterError) || error.kind !== 'evicting') return;
      this.error = error;
      this.owner.onEvicting(error);
    }
  }
}
