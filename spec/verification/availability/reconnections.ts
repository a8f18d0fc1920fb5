/** The rows in which healthy masters make the library replace its connections or its scripts. */

import { nextTick } from '../../support/fakeTimers';
import type { RedisServer } from '../../support/RedisServer';
import type { Setup } from './setups';
import { CHANGING, describeRow } from './table';

/** @param cause makes the event happen on one master */
export function describeReconnection(
  title: string,
  count: number,
  cause: (master: RedisServer, setup: Setup) => Promise<unknown>,
  { alsoWithAclFile = false } = {},
): void {
  describeRow(title, {
    moments: { 'at once': CHANGING, 'while the library reconnects': CHANGING, afterwards: {} },
    alsoWithAclFile,
    async setUp(site) {
      // The checks of two moments run at once. On a busy machine, that could take longer than the protocol allows a round.
      site.paceClock();
      const masters = await site.connectToMasters(count);
      return async (check) => {
        await Promise.all(masters.map((master) => cause(master, site.setup)));
        let hasEnded = false;
        const first = check('at once').then(() => (hasEnded = true));
        // A reconnection takes only a few ticks, and not every event leads to one.
        while (!hasEnded && site.caller.lock.isReady()) await nextTick();
        await Promise.all([first, check('while the library reconnects')]);
        await check('afterwards');
      };
    },
  });
}
