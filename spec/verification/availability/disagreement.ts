import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { Site } from './Site';
import { describeRow } from './table';

/** The library polls its sources once a second. */
const THREE_POLLS_MS = 3_200;

/**
 * Defines a row in which the Sentinels or the cluster nodes give different addresses for the same master.
 *
 * @param setUp connects the clients to such sources
 */
export function describeDisagreement(title: string, setUp: (site: Site) => Promise<void>): void {
  describeRow(title, {
    moments: { 'after several polls': {} },
    async setUp(site) {
      await setUp(site);
      return async (check) => {
        // Calls wait for a reconnection, so on a fast network they would hide that a master keeps changing its address.
        for (const endMs = performance.now() + THREE_POLLS_MS; performance.now() < endMs; await sleep(1)) {
          expect(site.holder.hasAllVotes && site.caller.hasAllVotes, 'all masters keep their votes').to.equal(true);
        }
        await check('after several polls');
      };
    },
  });
}
