import { TcpProxy } from '../../support/TcpProxy';
import { hostAt } from './Client';
import { IDLE_MS } from './Site';
import { CHANGING, describeRow, MASTER_COUNTS } from './table';

for (const [count, masters] of MASTER_COUNTS) {
  describeRow(`A firewall silently drops the idle connections to ${masters}`, {
    moments: { 'at once': CHANGING, afterwards: {} },
    async setUp(site) {
      const firewalls = await Promise.all((await site.startServers(count)).map(({ port }) => TcpProxy.start(port)));
      site.onClose(() => Promise.all(firewalls.map((firewall) => firewall.close())));
      const clock = site.useTimeouts();
      await site.connect(firewalls.map(hostAt));
      return async (check) => {
        for (const firewall of firewalls) firewall.halfOpen();
        clock.skip(IDLE_MS);
        await check('at once');
        await check('afterwards');
      };
    },
  });
}
