import { existsSync } from 'node:fs';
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
    const refused = job.signalAll('SIGTERM');
    kill.restore();
    // The job is ended before the first assertion, so that a failure leaves no process behind.
    const refusedLater = job.signalAll('SIGTERM');

    // Without /proc, as on macOS, only the process group is signalled, and its members are unknown.
    expect(refused).to.eql(existsSync('/proc/self') ? [job.pid] : []);
    expect(refusedLater).to.eql([]);
    expect(await job.commandExit).to.eql({ signal: 'SIGTERM' });
  });
});
