/**
 * Queries a group's Sentinels for the address of its master. It starts with the configured Sentinels and learns the
 * others from them, so that a failover is followed even if every configured Sentinel has died.
 */

import {
  formatHostAndPort,
  type HostAndPort,
  type MasterEndpoint,
  type SentinelGroup,
} from '../../config/MasterEndpoint';
import { MasterError } from '../../protocol/errors';
import { SentinelClient, type SentinelPeer } from './SentinelClient';
import type { TopologySource, MasterLocation, TopologyListener } from './TopologySource';

const LEARN_INTERVAL_MS = 10_000;

/** Sentinels never forget a peer, so after many replacements most of the listed ones are dead. */
const MAX_LEARNED_SENTINELS = 8;

interface LearnedSentinel {
  readonly client: SentinelClient;
  /**
   * Whether it has reported the master. Until then it is not queried: a Sentinel in a container may announce an address
   * that this process cannot reach, and counting it towards the majority would delay every connection by a timeout.
   */
  isUsable: boolean;
}

export class SentinelSource implements TopologySource {
  readonly messagePrefix = 'the Sentinels report';
  readonly unknownMasterError: MasterError;
  readonly mapAddress: (address: HostAndPort) => HostAndPort;
  readonly #configured: readonly SentinelClient[];
  /** By address. */
  readonly #learned = new Map<string, LearnedSentinel>();
  /** When to learn the Sentinels again, on the monotonic clock. Infinity while that is in progress. */
  #learnAtMs = -Infinity;
  /** The latest attempt to learn them. It never rejects. */
  #learning = Promise.resolve();
  #isClosed = false;

  constructor(
    private endpoint: MasterEndpoint,
    private readonly target: SentinelGroup,
    private readonly timeoutMs: number,
    private readonly listener: TopologyListener,
  ) {
    const remedy = 'no Sentinel monitors a master with this name; check master_name';
    this.unknownMasterError = new MasterError(endpoint.address, 'unknown-master', remedy);
    this.mapAddress = target.mapAddress ?? ((address) => address);
    this.#configured = target.sentinels.map((address) => this.#createClient(address));
  }

  query(): readonly Promise<MasterLocation | null>[] {
    const learned = [...this.#learned.values()].filter(({ isUsable }) => isUsable).map(({ client }) => client);
    const locations = [...this.#configured, ...learned].map((client) => client.locateMaster());
    // A lack of replies is reported by the caller.
    Promise.any(locations).then(
      () => this.#learnIfDue(),
      () => {},
    );
    return locations;
  }

  waitForPeers(): Promise<void> {
    return this.#learning;
  }

  /** Every reply is relevant, because the query names the group. */
  filterRelevant(locations: readonly MasterLocation[]): readonly MasterLocation[] {
    return locations;
  }

  updateEndpoint(endpoint: MasterEndpoint): void {
    this.endpoint = endpoint;
    for (const client of this.#allClients()) client.updateEndpoint(endpoint);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#allClients().map((client) => client.close()));
  }

  #allClients(): readonly SentinelClient[] {
    return [...this.#configured, ...[...this.#learned.values()].map(({ client }) => client)];
  }

  #createClient(address: HostAndPort): SentinelClient {
    return new SentinelClient(this.endpoint, address, this.target.masterName, this.timeoutMs, this.listener);
  }

  #learnIfDue(): void {
    if (this.#isClosed || performance.now() < this.#learnAtMs) return;
    this.#learnAtMs = Infinity;
    // Learning is optional, so a `mapAddress` that throws is no error.
    this.#learning = this.#learn()
      .catch(() => {})
      .finally(() => (this.#learnAtMs = performance.now() + LEARN_INTERVAL_MS));
  }

  /** Adds the Sentinels that are listed, and drops the learned ones that no longer report the master. */
  async #learn(): Promise<void> {
    const peers = await this.#fetchUnconfiguredPeers();
    if (peers === null || this.#isClosed) return;

    const configured = this.target.sentinels.map(formatHostAndPort);
    // A peer that is listed as down is tried too, because the Sentinel that lists it may be the one that is cut off.
    for (const peer of peers.toSorted((a, b) => Number(a.isDown) - Number(b.isDown))) {
      const address = this.mapAddress(peer.address);
      const key = formatHostAndPort(address);
      if (configured.includes(key) || this.#learned.has(key) || this.#learned.size >= MAX_LEARNED_SENTINELS) continue;
      this.#learned.set(key, { client: this.#createClient(address), isUsable: false });
    }

    const probes = [...this.#learned].map(async ([key, sentinel]) => {
      sentinel.isUsable = (await sentinel.client.locateMaster().catch(() => null)) !== null;
      if (sentinel.isUsable) return;
      await sentinel.client.close();
      this.#learned.delete(key);
    });
    await Promise.all(probes);
  }

  /** Returns null if no Sentinel lists its peers. */
  async #fetchUnconfiguredPeers(): Promise<readonly SentinelPeer[] | null> {
    const [first, ...rest] = await fetchPeerLists(this.#configured);
    if (first !== undefined) {
      // A Sentinel that is configured by name is listed by its IP address, and must not be counted twice. It is missing
      // from its own list, so only the peers that every configured Sentinel lists are new.
      const addressLists = rest.map((peers) => peers.map(({ address }) => formatHostAndPort(address)));
      return first.filter(({ address }) => addressLists.every((list) => list.includes(formatHostAndPort(address))));
    }
    if (this.#isClosed) return null;
    const lists = await fetchPeerLists([...this.#learned.values()].map(({ client }) => client));
    return lists.length === 0 ? null : lists.flat();
  }
}

async function fetchPeerLists(clients: readonly SentinelClient[]): Promise<(readonly SentinelPeer[])[]> {
  const lists = await Promise.all(clients.map((client) => client.fetchPeers()));
  return lists.filter((peers) => peers !== null);
}
