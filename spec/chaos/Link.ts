/** A TCP proxy between one worker and one master, which applies the current network fault. */
import { TcpProxy } from '../support/TcpProxy';
import { PATIENT_MS, until } from '../support/until';
import type { LinkFault } from './Action';

export class Link {
  #hasLostBytes = false;

  private constructor(private readonly proxy: TcpProxy) {}

  static async start(target: { readonly host: string; readonly port: number }): Promise<Link> {
    return new Link(await TcpProxy.start(target.port, target.host));
  }

  get port(): number {
    return this.proxy.port;
  }

  /** Replaces the current fault. */
  async setFault(fault: LinkFault): Promise<void> {
    // TCP never delivers a stream with a gap in it, so a connection that lost bytes must be cut when the fault changes.
    if (this.#hasLostBytes) this.proxy.cut();
    this.#hasLostBytes = fault.kind === 'drop';
    switch (fault.kind) {
      case 'pass':
        this.proxy.pass();
        // Another process may have taken the port briefly while the proxy was refusing connections.
        return until(
          () => this.proxy.accept().then(() => true),
          `port ${this.port} can be listened on again`,
          PATIENT_MS,
        );
      case 'hold':
        return this.proxy.hold(fault.direction);
      case 'delay':
        return this.proxy.delay(fault.ms);
      case 'trickle':
        return this.proxy.trickle(fault.intervalMs);
      case 'drop':
        return this.proxy.drop();
      case 'refuse':
        this.proxy.refuse();
        return this.proxy.cut();
      case 'cut':
        return this.proxy.cut();
      case 'half-open':
        return this.proxy.halfOpen();
    }
  }

  close(): Promise<void> {
    return this.proxy.close();
  }
}
