import { expect } from 'chai';
import { Connection } from '../../../lib/master/connection/Connection';
import type { MasterError } from '../../../lib/protocol/errors';
import { defineScript } from '../../../lib/protocol/Script';
import { NOT_ADMITTED_REPLY, OUTDATED_PROOF_ERROR } from '../../../lib/protocol/constants';
import { endpointAt } from '../../support/endpointAt';
import { existsOnNone, LONG, useMasters } from '../../support/locks';
import { passiveOwner } from './passiveOwner';

/** Rejects one proof as outdated, and accepts any other or none. */
const WRITE = defineScript(`
  if ARGV[1] == 'outdated' then return { err = '${OUTDATED_PROOF_ERROR} the crash vector has changed' } end
  return redis.call('incr', KEYS[1])`);

describe('A script that the server has rejected is not sent again', () => {
  const masters = useMasters(1);
  let connection: Connection;

  beforeEach(async () => {
    await masters[0]?.command('SCRIPT', 'FLUSH');
    await new Promise<void>((resolve) => {
      connection = new Connection(endpointAt(masters[0]?.port ?? 0), LONG, passiveOwner(LONG, resolve));
      connection.open();
    });
  });
  afterEach(() => connection.close());

  /** Resolves to the reply, or to the kind of the error. */
  function write(proof: string, isWanted: boolean): Promise<unknown> {
    const request = { script: WRITE, numKeys: 1, args: ['key'], proof, isUrgent: true, isWanted: () => isWanted };
    return connection.run(request).catch(({ kind }: MasterError) => kind);
  }

  it('after NOSCRIPT if its caller has withdrawn it, because the release may have overtaken it', async () => {
    expect(await write('current', false)).to.equal('given-back');
    expect(await existsOnNone(masters, 'key')).to.equal(true);
  });

  it('if its proof is outdated and cannot be renewed', async () => {
    expect(await write('outdated', true)).to.eql([NOT_ADMITTED_REPLY]);
    expect(await existsOnNone(masters, 'key')).to.equal(true);
  });
});
