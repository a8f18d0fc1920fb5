/** The steps of "Add or remove masters" in docs/operations.md, from one master to three and back. */

import { ageHeartbeats, guardStateOf } from '../../support/guardRecords';
import { hostAt, TTL_MS } from './Client';
import { LIMITS } from './documentedLimits';
import { describeRow } from './table';

const MASTER_COUNTS = [1, 2, 3, 2, 1];
const SETTLING_MS = TTL_MS + 10_000;

for (let step = 1; step < MASTER_COUNTS.length; step++) {
  const [from = 0, to = 0] = MASTER_COUNTS.slice(step - 1);

  describeRow(`A rollout changes the number of masters from ${from} to ${to}`, {
    moments: {
      'while old and new processes run': {
        ...(from === 1 && { callerMayNotAdopt: LIMITS.handOverInRollout }),
        ...(to === 1 && { adoptedMayStayTaken: LIMITS.handOverOnTheWayBack }),
      },
    },
    alsoWithAclFile: to > from,
    async setUp(site) {
      const servers = await site.startServers(3);
      const firstOf = (count: number) => servers.slice(0, count).map(hostAt);
      // The masters remember the earlier steps. The settling time after each of them is skipped.
      for (const count of MASTER_COUNTS.slice(0, step)) {
        await (await site.open(firstOf(count))).close();
        await site.waitForServers();
        for (const server of servers)
          if ((await guardStateOf(server)) !== null) await ageHeartbeats(server, SETTLING_MS);
      }
      await site.connect(firstOf(from));
      return async (check) => {
        await site.restartCaller(firstOf(to));
        await check('while old and new processes run');
      };
    },
  });
}
