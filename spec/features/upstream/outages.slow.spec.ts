import { expect } from 'chai';
import { Redis } from 'ioredis';
import * as redlock from 'redlock';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import * as moved from '../../../lib/redlock';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';

const LONG = 600_000;
const RETRY_FOREVER = { retryCount: -1, retryDelay: 20, retryJitter: 0 };
/** With its offline queue, the client itself would wait out the outage, and the retries would go untested. */
const NO_QUEUE = {
  maxRetriesPerRequest: 0,
  enableOfflineQueue: false,
  retryStrategy: () => 20,
  // With the ready check, a client that disconnects while its master is loading would leave a timer behind.
  enableReadyCheck: false,
};

const LIBRARIES: Readonly<Record<string, typeof moved>> = {
  redlock: redlock as unknown as typeof moved,
  'this library': moved,
};

for (const [name, { default: Redlock, ExecutionError }] of Object.entries(LIBRARIES)) {
  describe(`For a program written for redlock 5 and run with ${name}, an outage`, () => {
    let masters: readonly Master[] = [];
    let clients: readonly Redis[] = [];

    async function start(count: number): Promise<void> {
      masters = await startMasters(count, { args: ['--appendonly', 'yes', '--appendfsync', 'always'] });
      clients = masters.map(({ host, port }) => new Redis({ host, port, ...NO_QUEUE }));
      for (const client of clients) client.on('error', () => {});
      await until(() => clients.every(({ status }) => status === 'ready'), 'the clients are connected');
    }
    async function kill(count: number): Promise<void> {
      await Promise.all(masters.slice(0, count).map((master) => master.kill()));
      await until(
        () => clients.slice(0, count).every(({ status }) => status !== 'ready'),
        'the clients have detected the outage',
      );
    }

    afterEach(async () => {
      for (const client of clients) client.disconnect();
      await closeSharedLocks(new Set(clients));
      await Promise.all(masters.map((master) => master.stop()));
    });

    it('of one of three masters emits an error event and counts as a vote against', async () => {
      await start(3);
      const program = new Redlock(clients, RETRY_FOREVER);
      await (await program.acquire(['a'], LONG)).release();
      await kill(1);
      const errors: Error[] = [];
      program.on('error', (error) => errors.push(error));
      const lock = await program.acquire(['b'], LONG);
      const [votes] = await Promise.all(lock.attempts);

      expect([...(votes?.votesAgainst.keys() ?? [])]).to.have.members([clients[0]]);
      expect(errors).to.include.members([...(votes?.votesAgainst.values() ?? [])]);
      await (await lock.extend(LONG)).release();
    });

    it('of two of three masters fails the call after its last retry', async () => {
      await start(3);
      const program = new Redlock(clients, { retryCount: 3, retryDelay: 20, retryJitter: 0 });
      await (await program.acquire(['a'], LONG, RETRY_FOREVER)).release();
      await kill(2);
      const error: unknown = await program.acquire(['b'], LONG).catch((reason: unknown) => reason);

      expect(error).to.be.instanceOf(ExecutionError).with.property('attempts').that.has.lengthOf(4);
    });

    it('does not fail an extension or a release if it ends while they retry', async () => {
      await start(1);
      const program = new Redlock(clients, RETRY_FOREVER);
      const lock = await program.acquire(['a'], LONG);
      await kill(1);
      const extending = lock.extend(LONG);
      await masters[0]?.start();
      const extended = await extending;
      await kill(1);
      const releasing = extended.release();
      await masters[0]?.start();
      await releasing;

      expect(await masters[0]?.command('EXISTS', 'a')).to.equal(0);
    });

    it('that began before the first call does not delay every call by connect_timeout', async () => {
      const connect_timeout = 1_000;
      await start(1);
      await kill(1);
      const program = new Redlock(clients, { retryCount: 0, options: { connect_timeout } });
      const fail = (): Promise<unknown> => program.acquire(['a'], LONG).catch((reason: unknown) => reason);
      await fail();
      const startedMs = performance.now();
      for (let call = 0; call < 30; call += 1) expect(await fail()).to.be.instanceOf(ExecutionError);
      expect(performance.now() - startedMs).to.be.below(15 * connect_timeout);
      await masters[0]?.start();

      await program.acquire(['a'], LONG, RETRY_FOREVER);
    });

    it('does not fail the first call if it ends while that call retries', async () => {
      await start(1);
      await kill(1);
      const acquiring = new Redlock(clients, { ...RETRY_FOREVER, options: { connect_timeout: 100 } }).acquire(
        ['a'],
        LONG,
      );
      await masters[0]?.start();

      expect((await acquiring).value).to.equal(await masters[0]?.command('GET', 'a'));
    });
  });
}
