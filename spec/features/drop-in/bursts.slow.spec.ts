import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { stub } from 'sinon';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import Redlock from '../../../lib/redlock';
import { blockEventLoop } from '../../support/block';
import { GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import { forEachScript } from '../../support/scriptCalls';

type Call = (key: string) => Promise<unknown>;

describe('A burst of calls', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const created: Redlock[] = [];

  function createRedlock(masterCount: number, settings: object): Redlock {
    const clients = masters.slice(0, masterCount).map(({ uri }) => new Redis(uri));
    const redlock = new Redlock(clients, { ...settings, options: GENEROUS_TIMEOUTS });
    created.push(redlock);
    return redlock;
  }

  afterEach(() => Promise.all(created.splice(0).map((redlock) => redlock.quit())));

  async function scriptsPerCall(call: Call, callCount: number, keyCount: number): Promise<number> {
    // The server's statistics would count a group of calls as one script.
    let scriptCount = 0;
    const write = stub(Socket.prototype, 'write').callsFake(function (this: Socket, ...args) {
      if (this.remotePort === masters[0]?.port) forEachScript(String(args[0]), (count) => (scriptCount += count));
      return write.wrappedMethod.apply(this, args);
    });
    const calls = Array.from({ length: callCount }, (_, index) => call(`key ${index % keyCount}`));
    await Promise.all(calls).finally(() => write.restore());
    return scriptCount / callCount;
  }

  // The short delay gives the waiting calls as many retries as the default one does in a process with a CPU limit.
  const OPTIONS = { retries: 10_000, retry_timeout: 20, retry_jitter: 10 };
  const APIS: Record<string, (masterCount: number) => Call | Promise<Call>> = {
    acquireLock: async (masterCount) => {
      const lock = await locks.opener(masters.slice(0, masterCount))(OPTIONS);
      return async (key) => {
        await lock.acquireLock(null, key, LONG, LONG);
        await sleep(1);
        await lock.releaseLock(null, key);
      };
    },
    withLock: async (masterCount) => {
      const lock = await locks.opener(masters.slice(0, masterCount))(OPTIONS);
      return (key) => lock.mutex(key).withLock(() => sleep(1));
    },
    'the drop-in class': (masterCount) => {
      const redlock = createRedlock(masterCount, { retryCount: 10_000, retryDelay: 20, retryJitter: 10 });
      return (key) => redlock.using([key], LONG, () => sleep(1));
    },
  };

  for (const [api, create] of Object.entries(APIS)) {
    for (const masterCount of [1, 3]) {
      it(`costs no more scripts for each of 600 calls of ${api} than for 50, with ${masterCount} master(s)`, async () => {
        const call = await create(masterCount);
        await call('first');

        for (const keyCount of [1, 10]) {
          const [few, many] = [await scriptsPerCall(call, 50, keyCount), await scriptsPerCall(call, 600, keyCount)];

          // On a busy machine, a holder may be so slow that the next call is refused once.
          expect(many, `on ${keyCount} key(s)`).to.be.within(2, few + 1);
        }
      });
    }
  }

  it('gets all of its free keys from the drop-in class, although its own work outlasts the retries', async () => {
    const redlock = createRedlock(3, { retryCount: 1, retryDelay: 1, retryJitter: 0 });
    const impatient = new Redlock(redlock.clients, { ...redlock.settings, options: { node_timeout: 500 } });
    await impatient.using(['first'], LONG, { retryCount: -1 }, () => sleep(1));

    const results = await Promise.allSettled(
      Array.from({ length: 8 * MAX_CONCURRENT_ROUNDS }, (_, index) =>
        impatient.acquire([`key ${index}`], LONG).then(() => blockEventLoop(1)),
      ),
    );

    expect(results.filter(({ status }) => status === 'rejected').length).to.equal(0);
  });
});
