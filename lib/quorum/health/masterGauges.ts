import type { Master } from '../../master/Master';
import type { Gauges } from '../../observe/LockEvent';

/** The health of each master, for the metrics. */
export function masterGauges(masters: readonly Master[]): Gauges['masters'] {
  return masters.map((master) => {
    return { name: master.endpoint.name, isReady: master.canVote, roundTripMs: master.roundTrips.quantile(0.5) };
  });
}
