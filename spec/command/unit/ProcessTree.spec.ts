import { expect } from 'chai';
import { restore, stub } from 'sinon';
import type { RunRequest } from '../../../lib/cli/commandLine';
import type { Watchdog } from '../../../lib/cli/Watchdog';
import { ProcessTree } from '../../../lib/cli/ProcessTree';

describe('ProcessTree', () => {
  afterEach(() => restore());

  it('returns the PIDs that it cannot signal because another user owns them', async () => {
    const request = { command: 'sleep', args: ['600'], ttlMs: 1, key: 'a' } as Partial<RunRequest> as RunRequest;
    const watchdog = { isAtTerminal: false, markerFile: 'ignore', watch: () => {} } as Partial<Watchdog> as Watchdog;
    const job = new ProcessTree(request, process.env, [], watchdog);
    const kill = stub(process, 'kill').throws(Object.assign(new Error('kill EPERM'), { code: 'EPERM' }));
    expect(job.signalAll('SIGTERM')).to.eql([job.pid]);
    kill.restore();
    expect(job.signalAll('SIGTERM')).to.eql([]);
    expect(await job.commandExit).to.eql({ signal: 'SIGTERM' });
  });
});
