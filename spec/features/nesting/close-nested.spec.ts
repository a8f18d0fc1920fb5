import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import { oncePer } from '../../../lib';
import { gate } from '../../support/gate';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

describe('A holder that needs a further lock when close tells it to stop', () => {
  const open = useLocks().opener(useMasters(1), { logger: { warn() {} } });

  it('stops waiting at once, and so releases its own lock', async () => {
    const warnings: string[] = [];
    const [lock, other] = [await open({ logger: { warn: (text: string) => warnings.push(text) } }), await open()];
    await other.mutex('inner').acquire();
    const call = lock.mutex('outer').withLock((within) => lock.mutex('inner').acquire({ within, timeout: LONG }));
    await until(() => lock.getStatus().waits.some(({ keys }) => keys.includes('inner')), 'the nested call waits');
    await Promise.all([lock.close(), thrownBy(call, InvalidStateException, 'CLOSED')]);

    expect(warnings.filter((text) => text.includes('close()'))).to.eql([]);
    expect(await other.mutex('outer').tryAcquire()).not.to.equal(null);
  });

  it('can still make a single attempt, so a job that finishes counts as run', async () => {
    const [lock, other] = [await open(), await open()];
    const [started, finished] = [gate(), gate()];
    const work = async (): Promise<string> => {
      started.open();
      await finished.passed;
      return 'done';
    };
    const job = oncePer(lock.mutex('job'), LONG, work, { retry: true });
    await started.passed;
    const closed = lock.close();
    finished.open();
    await closed;

    expect(await job).to.equal('done');
    expect((await other.list()).map(({ key }) => key)).to.eql(['job redlock:once']);
  });
});
