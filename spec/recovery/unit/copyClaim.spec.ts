import { expect } from 'chai';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { decodeClaim } from '../../../lib/protocol/guardRecord';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, restartEmpty, useVirtualMasters } from '../../support/virtualMasters';

/** The ids of the processes that have a copy claim on a server. */
function claimantsOn({ keyspace }: SimulatedServer): readonly string[] {
  const fields = [...((keyspace.get(GUARD_KEY)?.value ?? []) as Map<string, string>)];
  return fields.flatMap(([name, text]) => (name.startsWith('claim') ? (decodeClaim(text)?.processId ?? []) : []));
}

describe('The copy claim', () => {
  const masters = useVirtualMasters();

  it('stays with one process during a long scan that finds no locks', async () => {
    const [a, b, c] = masters.all;
    const processes = [await masters.open(), await masters.open()];
    // The scan has 30 pages and takes over 3 s, which is longer than a claim lasts without a renewal.
    for (const source of [a, b]) {
      source.cacheKeys = 15_000;
      source.slowness.begin(100, GUARD_MS);
    }
    restartEmpty(c);
    const claimants = new Set<string>();
    await masters.advanceUntil(() => {
      for (const id of claimantsOn(c)) claimants.add(id);
      return claimants.size > 0 && processes.every((lock) => lock.getStatus().masters[2]?.state === 'ready');
    }, GUARD_MS);

    expect(claimants.size).to.equal(1);
  });
});
