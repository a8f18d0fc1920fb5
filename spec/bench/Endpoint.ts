/** The address of a master, in a form that can be sent to a worker process. */
import type { Master } from '../support/Master';

export type Endpoint = Pick<Master, 'host' | 'port'>;

export function endpointsOf(masters: readonly Endpoint[]): readonly Endpoint[] {
  return masters.map(({ host, port }) => ({ host, port }));
}
