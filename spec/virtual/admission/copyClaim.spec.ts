import { expect } from 'chai';
import { GuardStore } from '../../../lib/admission/GuardStore';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import { LockCopier } from '../../../lib/admission/LockCopier';
import type { RunScript } from '../../../lib/protocol/Script';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { decodeClaim, encodeClaim, encodeGuardState } from '../../../lib/protocol/guardRecord';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, restartEmpty, useVirtualMasters } from '../../support/virtualMasters';
import { buildGuardState, ownMembership } from '../../support/guardStates';
import { CLOCK_MS, RecordKeeper } from '../../support/RecordKeeper';

/** The ids of the processes that have a copy claim on a server. */
function claimantsOn({ keyspace }: SimulatedServer): readonly string[] {
  const fields = [...((keyspace.get(GUARD_KEY)?.value ?? []) as Map<string, string>)];
  return fields.flatMap(([name, text]) => (name.startsWith('claim') ? (decodeClaim(text)?.processId ?? []) : []));
}

/** Stands in for the script that merges locks, and stores only the claim. */
function storeClaimOn(target: RecordKeeper): RunScript {
  return async (_script, _keys, [, , claim]) => {
    target.claim = String(claim);
    return ['merged'];
  };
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

  it('does not make the process that has taken it over give up on its own copy', async () => {
    const target = new RecordKeeper('A');
    const store = new GuardStore(ownMembership('AB'), [target], false);
    const renewedAt = hostTimestamp();
    target.stateText = encodeGuardState(buildGuardState());
    target.claim = encodeClaim({ processId: crypto.randomUUID(), renewedAt, firstTriedAtMs: CLOCK_MS / 2 });
    const copier = new LockCopier();
    const reading = await store.refresh(target.connect());
    expect(copier.triedByOthersForMs(reading)).to.equal(CLOCK_MS / 2);

    await copier.copy({ ...reading, runScript: storeClaimOn(target) }, store.copyScopeFor(reading), [], () => {});

    expect(copier.triedByOthersForMs(await store.refresh(target.connect()))).to.equal(0);
  });

  for (const isTrial of [false, true]) {
    it(`counts as an attempt only for a real copy, and this is ${isTrial ? 'a trial' : 'one'}`, async () => {
      const target = new RecordKeeper('A');
      const store = new GuardStore(ownMembership('AB'), [target], false);
      target.stateText = encodeGuardState(buildGuardState());
      const reading = await store.refresh(target.connect());
      await new LockCopier().copy(
        { ...reading, runScript: storeClaimOn(target) },
        { ...store.copyScopeFor(reading), isTrial },
        [],
        () => {},
      );

      const { firstTriedAtMs } = decodeClaim(target.claim ?? '') ?? expect.fail('there is no claim');
      expect(firstTriedAtMs === undefined).to.equal(isTrial);
    });
  }
});
