import {
  changeSettings,
  EXAMPLE_GROUP,
  sentinelConfig,
  serverConfig,
  type Changes,
} from '../../../support/sentinelFiles';
import { untilGroupIsFormed } from '../../../support/untilGroupIsFormed';
import { client, master } from '../rules';
import { mustAcquire, outcomeOf } from './contest';
import type { Deployment, Server } from './Deployment';
import type { Outcome } from './verdict';

/** The size of a group, and how its settings differ from the files in examples/redis. */
interface Group {
  readonly replicas: 2 | 4;
  readonly quorum?: number;
  readonly server?: Changes;
  readonly sentinel?: Changes;
}

/**
 * Cuts off a client and the largest minority of a group's machines, including the master's. That client asks for the
 * lock only after the failover, because no setting protects what a single group grants in the first seconds of a cut.
 */
export async function cutSentinelGroup(deployment: Deployment, group: Group): Promise<Outcome> {
  const sentinels = await startGroup(deployment, group);
  const connection = { ...EXAMPLE_GROUP, sentinels: sentinels.map(({ host, port }) => `${host}:${port}`) };
  const oldSide = await deployment.startService(client(0), { connection });
  const newSide = await deployment.startService(client(1), { connection });

  const minority = sentinels.slice(0, group.replicas / 2).map(({ host }) => host);
  const cutAtMs = deployment.cutOff([client(0), ...minority]);
  const grantedAtMs = await mustAcquire(newSide);
  await oldSide({ act: 'acquire', timeoutMs: 5_000 });
  return outcomeOf(oldSide, newSide, cutAtMs, grantedAtMs);
}

/** Starts a server and a Sentinel on each machine, and returns the Sentinels. The first machine has the master. */
async function startGroup(
  deployment: Deployment,
  { replicas, quorum, server = {}, sentinel = {} }: Group,
): Promise<readonly Server[]> {
  const startServer = (host: string, follows: Server | null): Promise<Server> =>
    deployment.startRedis(host, 'server', (dir) => changeSettings(serverConfig(host, follows, dir), server));
  const first = await startServer(master(0), null);
  const others = await Promise.all(
    Array.from({ length: replicas }, (_, index) => startServer(master(index + 1), first)),
  );

  const monitor = quorum === undefined ? {} : { [`sentinel monitor locks ${first.host} ${first.port}`]: quorum };
  const changes = { ...sentinel, ...monitor };
  const startSentinel = ({ host }: Server): Promise<Server> =>
    deployment.startRedis(host, 'sentinel', () => changeSettings(sentinelConfig(host, first), changes));
  const sentinels = await Promise.all([first, ...others].map(startSentinel));
  await untilGroupIsFormed(sentinels);
  return sentinels;
}
