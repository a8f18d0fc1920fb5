import type { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { SentinelServer } from '../../support/SentinelServer';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';
import { groupAt, TTL_MS } from './Client';
import { describeDisagreement } from './disagreement';
import type { Site } from './Site';
import { describeRow } from './table';

const nameOf = (index: number): string => `group-${index}`;
/** The group that fails over. */
const FIRST = nameOf(0);

/** Starts a Sentinel that monitors one group for each master, and never starts a failover by itself. */
async function startSentinel(site: Site, masters: readonly { readonly port: number }[]): Promise<SentinelServer> {
  const groups = masters.map(({ port }, index) => ({ name: nameOf(index), port, quorum: 2 }));
  const lines = groups.flatMap(({ name }) => [
    `sentinel down-after-milliseconds ${name} ${TTL_MS}`,
    `sentinel failover-timeout ${name} ${TTL_MS}`,
    ...site.setup.sentinelLines(name),
  ]);
  const sentinel = await SentinelServer.start(groups, lines);
  site.onClose(() => sentinel.stop());
  return sentinel;
}

async function viewOf(sentinel: SentinelServer): Promise<{ readonly port: number; readonly isFailingOver: boolean }> {
  const fields = (await sentinel.command('SENTINEL', 'MASTER', FIRST)) as string[];
  const [, port] = (await sentinel.command('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', FIRST)) as string[];
  return { port: Number(port), isFailingOver: fields.some((field) => field.includes('failover_in_progress')) };
}

/** Groups with three Sentinels. Only the first group has a replica, because the others never need one. */
async function startGroups(site: Site, count: number) {
  const [masters, replica] = [await site.startServers(count), await site.startServer()];
  await replicate(masters[0], replica);
  const leader = await startSentinel(site, masters);
  const sentinels = [leader, await startSentinel(site, masters), await startSentinel(site, masters)];
  await site.connect(masters.map((_, index) => groupAt(sentinels, nameOf(index))));

  // A Sentinel rejects the command until it knows the replica, and on a busy machine it may abandon the failover.
  const hasBegun = async (): Promise<boolean> => {
    const { port, isFailingOver } = await viewOf(leader);
    return isFailingOver || port === replica.port || (await leader.command('SENTINEL', 'FAILOVER', FIRST)) === 'OK';
  };
  const isReportedBy = async (...sources: readonly SentinelServer[]): Promise<boolean> =>
    (await hasBegun()) && (await Promise.all(sources.map(viewOf))).every(({ port }) => port === replica.port);
  return {
    masters,
    replica,
    begin: () => until(hasBegun, 'the failover has begun', PATIENT_MS),
    promote: () => until(() => isReportedBy(leader), 'the replica is promoted', PATIENT_MS),
    /** Completes the failover, and shuts the old master down for its maintenance. */
    async finish(): Promise<void> {
      await until(() => isReportedBy(...sentinels), 'all Sentinels report the new master', PATIENT_MS);
      await masters[0].kill();
      await site.waitForAllVotes();
    },
  };
}

describeRow('One of three Sentinel groups fails over as planned', {
  moments: { 'as it begins': {}, 'at the promotion': {}, afterwards: {}, 'while the next group is down': {} },
  alsoWithAclFile: true,
  async setUp(site) {
    const failover = await startGroups(site, 3);
    return async (check) => {
      await failover.begin();
      await check('as it begins');
      await failover.promote();
      await check('at the promotion');
      await failover.finish();
      await check('afterwards');
      await failover.masters[1]?.kill();
      await check('while the next group is down');
    };
  },
});

// Nothing is checked during this failover, in which the manual allows a single group to lose both grants and releases.
describeRow('The only Sentinel group fails over as planned', {
  moments: { afterwards: {} },
  async setUp(site) {
    const failover = await startGroups(site, 1);
    return async (check) => {
      await replicate(failover.masters[0], failover.replica);
      await failover.finish();
      await check('afterwards');
    };
  },
});

async function startAlias(site: Site, master: RedisServer): Promise<TcpProxy> {
  const alias = await TcpProxy.start(master.port);
  site.onClose(() => alias.close());
  return alias;
}

for (const [count, groups] of [
  [1, 'one group'],
  [3, 'three groups'],
] as const) {
  describeDisagreement(`The Sentinels of ${groups} know each master by two addresses`, async (site) => {
    const masters = await site.startServers(count);
    const aliases = await Promise.all(masters.map((master) => startAlias(site, master)));
    const sentinels = await Promise.all([aliases, masters, masters].map((addresses) => startSentinel(site, addresses)));
    await site.connect(masters.map((_, index) => groupAt(sentinels, nameOf(index))));
  });
}
