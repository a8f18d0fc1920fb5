/** Gives a measurement masters of its own, and stops them afterwards. */
import type { Master } from '../support/Master';
import { startMasters } from '../support/masters';
import { DelayedNetwork } from './DelayedNetwork';

export async function withMasters<T>(size: number, measure: (masters: readonly Master[]) => Promise<T>): Promise<T> {
  const masters = await startMasters(size);
  try {
    return await measure(masters);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

/** Each network gets new masters. Under other addresses, the same servers would belong to several memberships. */
export function overNetwork<T>(
  size: number,
  delayMs: number,
  measure: (network: DelayedNetwork) => Promise<T>,
): Promise<T> {
  return withMasters(size, async (masters) => {
    const network = await DelayedNetwork.start(masters, delayMs);
    try {
      return await measure(network);
    } finally {
      await network.stop();
    }
  });
}
