import { ComposeMaster } from './ComposeMaster';
import { ExternalMaster } from './ExternalMaster';
import type { Master, MasterOptions } from './Master';
import { chooseMasterSource, type MasterSource } from './masterSource';
import { MemoryMaster } from './MemoryMaster';
import { RedisServer } from './RedisServer';

let areInMemory = false;

/** While this is on, {@link startMasters} returns a `memory://` master instead of starting servers. */
export function useMemory(isOn: boolean): void {
  areInMemory = isOn;
}

let chosen: Promise<MasterSource> | undefined;

/**
 * Starts `count` independent masters from the first available source: REDIS_MASTERS, a server on the PATH, one that
 * apt-get downloads, or Docker Compose. Each process chooses its source once. The caller has to stop the masters.
 *
 * @throws NoMastersError when there is no source
 */
export async function startMasters(count: number, options: MasterOptions = {}): Promise<readonly Master[]> {
  if (areInMemory) return Array<Master>(count).fill(new MemoryMaster());
  chosen ??= chooseMasterSource();
  const source = await chosen;
  switch (source.kind) {
    case 'given':
      if (process.env['MOCHA_WORKER_ID'] !== undefined) {
        throw new Error(
          'REDIS_MASTERS are one set for all specs, which cannot run side by side: npm test -- --no-parallel',
        );
      }
      return ExternalMaster.startSet(source.uris, count, options);
    case 'process':
      return startServers(count, options);
    case 'compose':
      return ComposeMaster.startSet(count, options);
  }
}

/**
 * Starts masters as processes, even if REDIS_MASTERS is set. A spec needs this if it blocks the event loop or really restarts a
 * master, because the masters of REDIS_MASTERS are reached through a proxy in this process, and cannot be restarted.
 */
export async function startServers(count: number, options: MasterOptions = {}): Promise<readonly Master[]> {
  const starts = Array.from({ length: count }, () => RedisServer.start(options));
  const settled = await Promise.allSettled(starts);
  const failed = settled.find((start) => start.status === 'rejected');
  if (!failed) return Promise.all(starts);
  await Promise.all(settled.map(async (start) => start.status === 'fulfilled' && start.value.stop()));
  throw failed.reason;
}
