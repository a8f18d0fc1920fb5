import dns from 'node:dns';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { Backoff } from '../../../lib/runtime/Backoff';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

describe('A host name whose DNS lookup hangs', () => {
  const locks = useLocks();
  const masters = useMasters(2);
  const sandbox = createSandbox();
  const unanswered: ((error: Error) => void)[] = [];
  afterEach(() => {
    sandbox.restore();
    for (const callback of unanswered.splice(0)) callback(new Error('nobody answered'));
  });

  it('is looked up only once per process, and the status reports the pending lookup', async () => {
    const { lookup } = dns;
    sandbox.replace(dns, 'lookup', ((name: string, options: object, callback: (error: Error) => void) => {
      if (name === 'silent.test') unanswered.push(callback);
      else (lookup as unknown as (...args: readonly unknown[]) => void)(name, options, callback);
    }) as never);
    const backoffs = sandbox.spy(Backoff.prototype, 'next');
    const connections = [...addressesOf(masters), { host: 'silent.test', port: 6379 }];
    const [firstLock, secondLock] = [
      await locks.open({ connections, options: { node_timeout: 100 } }),
      await locks.open({ connections, options: { node_timeout: 100 } }),
    ];
    await until(() => backoffs.callCount >= 6, 'both instances have retried several times');

    expect(unanswered).to.have.length(1);
    for (const lock of [firstLock, secondLock]) {
      const lastError = (): string | null | undefined => lock.getStatus().masters[2]?.lastError;
      await until(() => /^unreachable: .*DNS.* silent\.test /.test(lastError() ?? ''), 'the status reports the lookup');
    }
    await firstLock.acquireLock('123', 'key', 60_000, 20_000);
    expect(firstLock.getStatus().held).to.equal(1);
  });
});
