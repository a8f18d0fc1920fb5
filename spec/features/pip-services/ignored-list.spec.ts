import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { type SinonStub, stub } from 'sinon';
import { ConfigParams } from '../../../lib';
import { tupleWarnings } from '../../../lib/contract/tupleWarnings';
import { useServers } from '../../support/admission';
import { LONG, thrownBy, useLocks } from '../../support/locks';

const REMEDY = 'fromTuples(...list)';

describe('A list that ConfigParams.fromTuples ignores', () => {
  const locks = useLocks();
  const servers = useServers(1);
  let emitWarning: SinonStub;
  beforeEach(() => {
    tupleWarnings.clear();
    emitWarning = stub(process, 'emitWarning');
  });
  afterEach(() => {
    emitWarning.restore();
    tupleWarnings.clear();
  });

  it('causes one warning for the process, with the remedy and without its values', () => {
    ConfigParams.fromTuples(['credential.password', 'hunter2']);
    ConfigParams.fromTuples(['options.key_prefix', 'shop:']);

    expect(emitWarning.callCount).to.equal(1);
    expect(emitWarning.firstCall.args[0]).to.include(REMEDY).and.include('Stop all').and.not.include('hunter2');
  });

  it('is not confused with an empty list, or with other arguments', () => {
    for (const items of [[[]], [['host', 'a']], [['host'], 'a'], ['host'], ['options.ttl', 50]]) {
      ConfigParams.fromTuples(...items);
    }

    expect(emitWarning.args).to.deep.equal([]);
  });

  it('is explained by the error for a missing connection, whose remedy works', async () => {
    const list = ['connections', servers.map(({ port }) => `redis://127.0.0.1:${port}`).join()];
    const errorFor = (config: ConfigParams): Promise<Error> =>
      thrownBy(locks.create(config).open(null), ConfigException, 'NO_CONNECTION');

    expect((await errorFor(new ConfigParams())).message).not.to.include(REMEDY);
    expect((await errorFor(ConfigParams.fromTuples(list))).message).to.include(REMEDY);
    const lock = await locks.open(ConfigParams.fromTuples(...list));
    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });
});
