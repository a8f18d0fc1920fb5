import { expect } from 'chai';
import { Connection } from '../../../lib/master/connection/Connection';
import { OrphanCleaner } from '../../../lib/master/orphans/OrphanCleaner';
import { defineScript } from '../../../lib/protocol/Script';
import { OUTDATED_PROOF_ERROR } from '../../../lib/protocol/constants';
import { endpointAt } from '../../support/endpointAt';
import { LONG, useMasters } from '../../support/locks';
import { passiveOwner } from '../connections/passiveOwner';
import { releasedLock } from '../../support/releasedLock';

/** Treats its last argument as the library's scripts treat a proof from before a change of the crash vector. */
const DELETE_WITH_NEW_PROOF = defineScript(`
  if ARGV[#ARGV] ~= 'new' then return { err = '${OUTDATED_PROOF_ERROR} the crash vector has changed' } end
  return redis.call('del', KEYS[1])`);

describe('The deletion of an orphaned lock', () => {
  const masters = useMasters(1);
  let connection: Connection;
  afterEach(() => connection.close());

  it('is sent again with a new admission proof if its own is outdated', async () => {
    const master = masters[0] ?? expect.fail('there is no master');
    await master.command('SET', 'key', 'token');
    await new Promise<void>((resolve) => {
      connection = new Connection(endpointAt(master.port), LONG, {
        ...passiveOwner(LONG),
        onConnected: resolve,
        renewProof: async () => 'new',
      });
      connection.open();
    });
    const host = {
      state: { kind: 'connecting' },
      timeoutMs: LONG,
      admissionProof: 'old',
      revokeAdmission: () => {},
    } as const;
    const run = connection.run.bind(connection);
    connection.run = (request, fallback) => run({ ...request, script: DELETE_WITH_NEW_PROOF }, fallback);
    const cleaner = new OrphanCleaner(connection, host, () => {});
    const source = releasedLock();
    cleaner.locks.add({ keys: ['key'], token: 'token', isReleased: () => true, source }, LONG, true);
    await cleaner.deleteBeforeReady();

    expect(await master.command('EXISTS', 'key')).to.equal(0);
  });
});
