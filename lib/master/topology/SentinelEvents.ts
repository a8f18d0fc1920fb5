/**
 * Subscribes to the failover events of one Sentinel, so that all processes react at the same moment instead of at their
 * next poll. Pub/sub can lose events and an ACL can deny them, so they only speed up what polling would find.
 */

import { isDenial } from '../../protocol/errors';
import type { TopologyConnection } from './TopologyConnection';
import type { TopologyListener } from './TopologySource';

/** Published by the Sentinel that leads a failover, one timer tick (about 100 ms) before it promotes the replica. */
const REPLICA_SELECTED = '+selected-slave';
/** Published by the leader when it starts to report the new master. Its own `+switch-master` can be seconds later. */
const REPLICA_PROMOTED = '+promoted-slave';
const MASTER_SWITCHED = '+switch-master';

/** Tried in this order. An ACL that was written for other Redis clients often allows only `+switch-master`. */
const CHANNEL_SETS = [[REPLICA_SELECTED, REPLICA_PROMOTED, MASTER_SWITCHED], [MASTER_SWITCHED]];

export class SentinelEvents {
  #deniedSetCount = 0;
  #isSubscribing = false;

  /** @param connection is used for nothing else, because a subscribed RESP2 connection cannot run queries */
  constructor(
    private readonly connection: TopologyConnection,
    private readonly masterName: string,
    private readonly listener: TopologyListener,
  ) {
    connection.onMessage((channel, message) => this.#onEvent(channel, message));
  }

  /**
   * Subscribes in the background. Call this at every poll: repeating SUBSCRIBE restores the subscription after a
   * reconnect, and its timeout detects a dead connection, which would otherwise be silent for ever.
   */
  subscribe(): void {
    const channels = CHANNEL_SETS[this.#deniedSetCount];
    if (channels === undefined || this.#isSubscribing) return;
    this.#isSubscribing = true;
    this.connection.subscribe(channels).then(
      () => (this.#isSubscribing = false),
      (error: unknown) => {
        this.#isSubscribing = false;
        if (isDenial(error)) this.#onDenied();
      },
    );
  }

  #onDenied(): void {
    this.#deniedSetCount += 1;
    if (this.#deniedSetCount < CHANNEL_SETS.length) this.subscribe();
    else void this.connection.close();
  }

  /** `+switch-master` starts with the group's name. The other events end with `@ NAME HOST PORT` of the old master. */
  #onEvent(channel: string, message: string): void {
    const words = message.split(' ');
    const [name, host = '', port] = channel === MASTER_SWITCHED ? words : words.slice(-3);
    if (name !== this.masterName) return;
    if (channel === REPLICA_SELECTED) this.listener.onPromotionStarting({ host, port: Number(port) });
    else this.listener.onChange();
  }
}
