import { existsSync } from 'node:fs';
import { expect } from 'chai';
import { restore, stub } from 'sinon';
import type { RunRequest } from '../../../lib/cli/commandLine';
import type { Watchdog } from '../../../lib/cli/Watchdog';
import { ProcessTree } from '../../../lib/cli/ProcessTree';
import { promptly } from '../../support/waiting';

function start(command: string, ...args: readonly string[]): ProcessTree {
  const request = { command, args, ttlMs: 1, key: 'a' } as Partial<RunRequest> as RunRequest;
  const watchdog = { isAtTerminal: false, markerFile: 'ignore', watch: () => {} } as Partial<Watchdog> as Watchdog;
  return new ProcessTree(request, process.env, [], watchdog);
}

describe('ProcessTree', () => {
  afterEach(() => restore());

  it('returns the PIDs that it cannot signal because another user owns them', async () => {
    const job = start('sleep', '600');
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

  it('does not block a job that writes to the pipe which reports its exit', async () => {
    const job = start('bash', '-c', 'head -c 4000000 /dev/zero >&50');
    await promptly(job.waitForExit(), 'the job has ended').finally(() => job.signalAll('SIGKILL'));

    expect(await job.commandExit).to.eql({ code: 0 });
  });
});
