import { inspect } from 'node:util';
import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { thrownBy, useLocks, useMasters } from '../../support/locks';

describe('The result of a callback whose lock was lost', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters);

  it('is in error.result, but is not printed with the error', async () => {
    const result: Record<string, unknown> = { cookie: 'hunter2' };
    result['self'] = result;
    const lost = (await open()).mutex('key').withLock(async () => {
      await masters[0]?.command('DEL', 'key');
      return result;
    });
    const error = await thrownBy(lost, ConflictException, 'LOCK_LOST');

    expect(error).to.have.property('result', result);
    expect(inspect(error, { depth: null }) + JSON.stringify(error)).not.to.include('hunter2');
  });
});
