/** Runs one burst of `--cpu`, on new masters and in new processes. */
import { join } from 'node:path';
import { Child } from '../../support/Child';
import { addressesOf } from '../../support/Master';
import { startMasters } from '../../support/masters';
import type { CpuOptions } from '../options';
import type { Burst } from './bursts';
import type { ClientSettings } from './clientProcess';
import { limitCpu } from './limitCpu';
import type { Tally } from './verdict';

/** The clients run at the same time, each on keys of its own, so that other load on the machine slows them alike. */
export async function runBurst(burst: Burst, size: number, { apis, percent }: CpuOptions): Promise<readonly Tally[]> {
  const servers = await startMasters(size);
  const clients = (['redlock', ...apis] as const).map((name) => {
    const settings: ClientSettings = { name, masters: addressesOf(servers), burst };
    return new Child<'start'>(join(__dirname, 'clientProcess.ts'), [JSON.stringify(settings)]);
  });
  try {
    await Promise.all(clients.map((client) => client.nextMessage()));
    for (const client of clients) limitCpu(client, percent);
    return await Promise.all(clients.map((client) => client.request<Tally>('start')));
  } finally {
    await Promise.all(clients.map((client) => client.kill()));
    await Promise.all(servers.map((server) => server.stop()));
  }
}
