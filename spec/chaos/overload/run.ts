/** Runs the `--overload` workload with one library, on masters of its own. */
import { addressesOf } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { Random } from '../../support/Random';
import type { OverloadOptions } from '../options';
import { CapacityProxy } from './CapacityProxy';
import { CommandQueue } from './CommandQueue';
import { Fleet } from './Fleet';
import type { Instance, OpenInstance } from './instances';
import { endOfRunMs, judge, SLOW_CALL_MS, type OverloadVerdict } from './verdict';

/** The fleet is small and the masters are slow, so that they are the bottleneck, and not the CPU of this process. */
const INSTANCES = 8;
const COMMANDS_PER_SECOND = 240;
/** With either library, a call normally costs each master one acquire and one release. */
const COMMANDS_PER_CALL = 2;
const WARM_UP_MS = 3000;

export async function runOverload(open: OpenInstance, options: OverloadOptions): Promise<OverloadVerdict> {
  const servers = await startMasters(options.masters);
  const proxies: CapacityProxy[] = [];
  const instances: Instance[] = [];
  const fleet = new Fleet(instances, new Random(options.seed, 'overload'));
  try {
    for (const server of servers) proxies.push(await CapacityProxy.start(server, new CommandQueue()));
    while (instances.length < INSTANCES) instances.push(await open(addressesOf(proxies), options.timeoutMs));
    await fleet.holdLocks();
    return await hangUnderLoad(fleet, proxies, options);
  } finally {
    await fleet.close();
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await Promise.all(servers.map((server) => server.stop()));
  }
}

async function hangUnderLoad(
  fleet: Fleet,
  proxies: readonly CapacityProxy[],
  { loadPercent, hangMs, seconds }: OverloadOptions,
): Promise<OverloadVerdict> {
  const callsPerSecond = (COMMANDS_PER_SECOND / COMMANDS_PER_CALL) * (loadPercent / 100);
  for (const { queue } of proxies) queue.limitTo(COMMANDS_PER_SECOND);
  const warmUpEndMs = performance.now() + WARM_UP_MS;
  await fleet.sendCalls(callsPerSecond, () => warmUpEndMs);

  const hangEndMs = performance.now() + hangMs;
  for (const { queue } of proxies) queue.hang(hangMs);
  const plannedEndMs = hangEndMs + seconds * 1000 + SLOW_CALL_MS;
  const endMs = (): number => endOfRunMs(plannedEndMs, fleet.lastStallEndMs);
  await fleet.sendCalls(callsPerSecond, endMs);

  // Lift the limit, or closing a fleet that has not recovered would wait for its backlog.
  for (const { queue } of proxies) queue.limitTo(Infinity);
  return judge(fleet.history(), hangEndMs, seconds + Math.floor((endMs() - plannedEndMs) / 1000));
}
