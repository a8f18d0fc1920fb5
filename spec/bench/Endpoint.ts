/** How to use a master, in a form that can be sent to a worker process. */
import type { Master } from '../support/Master';

/** Both this library and ioredis accept these settings for a connection. */
interface Connection extends Pick<Master, 'host' | 'port'> {
  readonly tls?: { readonly ca: string };
}

export interface Endpoint extends Connection {
  /** Whether the master writes each change to disk before it replies. */
  readonly isDurable?: boolean;
}

export function connectionOf({ host, port, tls }: Endpoint): Connection {
  return { host, port, ...(tls && { tls }) };
}

export function endpointsOf(masters: readonly Endpoint[]): readonly Endpoint[] {
  return masters.map((master) => ({ ...connectionOf(master), ...(master.isDurable && { isDurable: true }) }));
}
