import type { Socket } from 'node:net';
import { ProxyServer } from '../ProxyServer';
import { TcpLink, type LaneMode, type LinkModes } from '../TcpLink';

/** The offset of the sender's node id in the header of a cluster bus message. */
const SENDER_OFFSET = 40;
const ID_LENGTH = 40;

const modesOf = (mode: LaneMode): LinkModes => ({ up: mode, down: mode });

/**
 * A proxy in front of one node's cluster bus. Each pair of nodes has a link in both directions, so isolating a node
 * requires every proxy to know which node is at the other end of each link.
 */
export class BusProxy extends ProxyServer {
  /** The open links, with the id of the node at the other end. */
  private readonly links = new Map<TcpLink, string>();

  private constructor(
    private readonly targetPort: number,
    private readonly isCut: (sender: string) => boolean,
  ) {
    super({ allowHalfOpen: true });
  }

  /**
   * Starts a proxy on a free port of 127.0.0.1.
   *
   * @param isCut whether messages between this node and the given sender are dropped
   */
  static start(targetPort: number, isCut: (sender: string) => boolean): Promise<BusProxy> {
    return new BusProxy(targetPort, isCut).listen();
  }

  /** Silently drops the traffic of the links that are now cut. */
  cut(): void {
    for (const [link, sender] of this.links) if (this.isCut(sender)) link.setModes(modesOf({ kind: 'drop' }));
  }

  /** Resets the links that have dropped messages, so that the nodes reconnect. Call it while they are still cut. */
  resetBrokenLinks(): void {
    for (const [link, sender] of this.links) if (this.isCut(sender)) link.cut();
  }

  override async close(): Promise<void> {
    const closed = super.close();
    for (const link of this.links.keys()) link.cut();
    await closed;
  }

  protected serve(sender: Socket): void {
    // The first message waits until its sender is known.
    const link = new TcpLink(sender, { host: '127.0.0.1', port: this.targetPort }, modesOf({ kind: 'hold' }));
    this.links.set(link, '');
    void link.closed.then(() => this.links.delete(link));
    let header = '';
    const read = (bytes: Buffer): void => {
      header += bytes.toString('latin1');
      if (header.length < SENDER_OFFSET + ID_LENGTH) return;
      sender.off('data', read);
      const id = header.slice(SENDER_OFFSET, SENDER_OFFSET + ID_LENGTH);
      this.links.set(link, id);
      link.setModes(modesOf({ kind: this.isCut(id) ? 'drop' : 'pass' }));
    };
    sender.on('data', read);
  }
}
