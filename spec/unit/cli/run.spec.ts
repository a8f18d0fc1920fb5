import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { RedisLock } from '../../../lib';
import { parseCommandLine, type RunRequest } from '../../../lib/cli/commandLine';
import { UsageError } from '../../../lib/cli/exitCodes';
import { run } from '../../../lib/cli/run';

describe('redlock run on Windows', () => {
  afterEach(() => restore());

  it('names the systems that it needs, before it connects', async () => {
    const request = parseCommandLine(['run', 'key', '--', 'true'], { REDLOCK_CONNECTIONS: 'redis://127.0.0.1:1' });
    const lock = new RedisLock('memory://run-on-windows');
    stub(process, 'platform').value('win32');
    const error = await run(lock, request as RunRequest, () => {}).catch((reason: unknown) => reason);

    expect(error).to.be.instanceOf(UsageError).with.property('message').that.includes('Linux').and.includes('macOS');
    expect(lock.isOpen()).to.equal(false);
  });
});
