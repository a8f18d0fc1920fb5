import { RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { type Client, NODE_TIMEOUT_MS } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import { tokensAt } from '../server/MasterSet';
import type { Voter } from '../server/Voter';

/** Tracks for how long each master has been able to do something for one client, such as extending its lock. */
export class Availability {
  /** Since when each master has been able without interruption. */
  readonly #sinceMs = new Map<Voter, number>();
  /** The total stall time of the process at the previous observation. */
  #stalledMs = 0;

  /** @param isAble whether a master that the client can reach is in the right state */
  constructor(
    private readonly environment: Environment,
    private readonly network: Network,
    private readonly client: Client,
    private readonly isAble: (voter: Voter) => boolean,
  ) {}

  /** Must be called after every event. */
  observe(): void {
    this.#forgetAfterStall();
    for (const voter of this.client.masters.voters) {
      if (!this.#isReachable(voter) || !this.isAble(voter)) this.#sinceMs.delete(voter);
      else if (!this.#sinceMs.has(voter)) this.#sinceMs.set(voter, this.environment.nowMs);
    }
  }

  /** Whether the same quorum has been able during all of the last `forMs`, without a restart or a connection reset. */
  hasHadQuorum(forMs: number): boolean {
    this.#forgetAfterStall();
    const { masters, process } = this.client;
    const latestMs = this.environment.nowMs - forMs;
    const able = masters.voters.filter((voter) => {
      const { server } = voter;
      if ((this.#sinceMs.get(voter) ?? Infinity) > latestMs) return false;
      return Math.max(server.startedMs, this.network.link(process, server).resetMs) <= latestMs;
    });
    return able.length >= masters.quorum;
  }

  /** A stalled process cannot use the masters. */
  #forgetAfterStall(): void {
    const { stalledMs } = this.client.process;
    if (stalledMs !== this.#stalledMs) this.#sinceMs.clear();
    this.#stalledMs = stalledMs;
  }

  #isReachable(voter: Voter): boolean {
    const { process, masters } = this.client;
    const { server } = voter;
    const link = this.network.link(process, server);
    if (process.isStalled || !server.isRunning || link.isCut('request') || link.isCut('reply')) return false;
    if (server.slowness.exceeds(NODE_TIMEOUT_MS / 2)) return false;
    // A process that is still connected to the master's previous server has not learned yet that the name has moved.
    return !masters.otherServersOf(voter).some((other) => this.network.isConnected(process, other));
  }
}

/** Whether a master would store a new lock under these keys. A key that is only reserved for a waiter counts as free. */
export function canGrant({ masters }: Client, voter: Voter, keys: readonly string[]): boolean {
  if (!voter.server.canStore) return false;
  // A cluster node redirects requests for missing keys while it migrates their slot, and the library does not follow.
  if (voter.server.node?.rejectionFor(keys.map((key) => voter.tag + key))?.startsWith('ASK') === true) return false;
  const isFree = keys.every((key) => tokensAt(voter, key).every((token) => token.startsWith(RESERVED_PREFIX)));
  return isFree && masters.isAdmitted(voter) && !masters.isSuperseded(voter);
}
