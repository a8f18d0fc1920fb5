/** Gives a measurement masters of its own, and stops them afterwards. */
import { readFileSync } from 'node:fs';
import { certificatePath } from '../support/certificatePath';
import { freePort } from '../support/freePort';
import type { Master } from '../support/Master';
import { startMasters } from '../support/masters';
import { RedisServer } from '../support/RedisServer';
import { DelayedNetwork } from './DelayedNetwork';
import { type Endpoint, endpointsOf } from './Endpoint';

const PRODUCTION_ARGS = [
  ['--tls-cert-file', certificatePath('server.crt')],
  ['--tls-key-file', certificatePath('server.key')],
  ['--tls-auth-clients', 'no'],
  ['--appendonly', 'yes'],
  ['--appendfsync', 'always'],
].flat();

export async function withMasters<T>(size: number, measure: (masters: readonly Master[]) => Promise<T>): Promise<T> {
  const masters = await startMasters(size);
  try {
    return await measure(masters);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

/**
 * The masters have TLS and `appendfsync always`, as in the production setup of docs/operations.md.
 *
 * @param env further variables of the servers' environment
 */
export async function withProductionMasters<T>(
  size: number,
  measure: (masters: readonly Endpoint[]) => Promise<T>,
  env: Readonly<Record<string, string>> = {},
): Promise<T> {
  const tls = { ca: readFileSync(certificatePath('authority.crt'), 'utf8') };
  const servers: RedisServer[] = [];
  const masters: Endpoint[] = [];
  try {
    while (servers.length < size) {
      const port = await freePort();
      const server = await RedisServer.start({ args: ['--tls-port', String(port), ...PRODUCTION_ARGS], env });
      servers.push(server);
      masters.push({ host: server.host, port, tls, isDurable: true });
    }
    return await measure(masters);
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

/** Gives a measurement two masters on loopback, and a third whose replies are delayed. */
export function withFarMaster<T>(delayMs: number, measure: (masters: readonly Endpoint[]) => Promise<T>): Promise<T> {
  return withMasters(2, (near) => overNetwork(1, delayMs, (far) => measure([...endpointsOf(near), ...far.endpoints])));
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
