/**
 * Signals the complete programs that call `shutDownOnSignal`. production.slow.spec.ts does so for the production service,
 * and examples/make-up-run.spec.ts for that recipe.
 */
import { Queue } from 'bullmq';
import { expect } from 'chai';
import { LOCK_OPTIONS } from '../../features/shutdown/programParts';
import { useMasters } from '../../support/locks';
import { pageAt } from '../../support/pages';
import { blockWith, completed, partBefore, replaced } from './fragments';
import { useServices, type Service } from './Services';

/** Defines `work`, which lasts until after SIGTERM. */
const WORK = `
  const signalled = new Promise((resolve) => process.once('SIGTERM', resolve));
  const work = () => (console.log('working'), signalled.then(() => new Promise((end) => setTimeout(end, 100, 'paid'))));`;

const STUCK = "await new Promise(() => console.log('working'))";

describe('After SIGTERM,', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const build = useServices();
  let queue: Queue;

  beforeEach(() => {
    queue = new Queue('payments', { connection: { host: '127.0.0.1', port: masters[0]?.port ?? 0 } });
  });
  afterEach(async () => {
    await queue.obliterate({ force: true });
    await queue.close();
  });

  function start(...parts: readonly string[]): Service {
    const text = replaced(parts.join('\n'), '6381', String(masters[0]?.port));
    return build(replaced(text, /(new (?:RedisLock|Locks)\([^()]+)\)/, `$1, ${LOCK_OPTIONS})`))();
  }

  /** Sends the signal once the work has begun. Returns how the process has ended, and whether the key is still locked. */
  async function stop(service: Service, key: string): Promise<readonly unknown[]> {
    await service.printed('working');
    service.child.kill('SIGTERM');
    return [await service.ended(), (await masters[0]?.command('EXISTS', key)) === 1];
  }

  /** The recipe of a queue worker without its demonstration. Its jobs do `work`. */
  function workerIn(file: string): string {
    const recipe = partBefore(pageAt(`examples/recipes/${file}`).text, '// This example');
    return replaced(recipe, '() => pay(data)', 'work');
  }

  const exampleWith = (text: string): string => completed(blockWith('docs/jobs.md', text)).text;
  const job = (work: string): string => replaced(exampleWith('setInterval'), "console.log('sent')", work);
  const leader = (work: string): string => replaced(exampleWith('campaign('), "console.log('leading')", work);

  for (const file of ['bullmq.mts', 'nestjs.mts']) {
    it(`the worker of ${file} finishes its running jobs, and leaves the others in the queue`, async () => {
      const service = start(WORK, workerIn(file));
      await queue.addBulk(Array.from({ length: 100 }, (_, account) => ({ name: 'pay', data: { account } })));
      await service.printed('working', 10);

      expect(await stop(service, 'accounts/0'), service.output).to.deep.equal([0, false]);
      // A job whose attempt has failed would be delayed.
      const counts = await queue.getJobCounts('completed', 'waiting', 'active', 'delayed', 'failed');
      expect(counts).to.include({ completed: 10, waiting: 90, active: 0, delayed: 0, failed: 0 });
    });

    it(`the worker of ${file} has delayed the jobs of a busy account without failing them, and begun another's`, async () => {
      const service = start(WORK, workerIn(file));
      const accounts = [...Array<string>(30).fill('busy'), 'quiet'];
      await queue.addBulk(accounts.map((account) => ({ name: 'pay', data: { account } })));
      await service.printed('working', 2);

      expect(await stop(service, 'accounts/busy'), service.output).to.deep.equal([0, false]);
      // These jobs have only one attempt, so a wait that used it up would fail them.
      expect(await queue.getJobCounts('active', 'failed')).to.include({ active: 0, failed: 0 });
    });
  }

  it('nestjs.mts lets a holder outside of its workers finish before a global module closes its connections', async () => {
    const database = `
      import { Global } from '@nestjs/common';
      @Global() @Module({}) class Database { onApplicationShutdown() { console.log('disconnected'); } }`;
    const recipe = replaced(workerIn('nestjs.mts'), 'imports: [', '$&Database, ');
    const holder = "await lock.mutex('account').withLock(async () => console.log(await work()));";
    const service = start(WORK, database, recipe, holder);

    expect(await stop(service, 'account'), service.output).to.deep.equal([0, false]);
    expect(service.output).to.equal('working\npaid\ndisconnected\n');
  });

  it('the periodic job finishes its run', async () => {
    const service = start(WORK, job('console.log(await work())'));

    expect(await stop(service, 'report'), service.output).to.deep.equal([0, false]);
    expect(service.output).to.include('paid').and.not.include('CLOSED');
  });

  it('the leader steps down, and finishes the clean-up in lead', async () => {
    const cleanUp = "try { $& } finally { console.log(await sleep(1_500, 'cleaned up')); }";
    const service = start(replaced(leader("console.log('working')"), /while \(!signal[^]*?\n {2}}/, cleanUp));

    expect(await stop(service, 'billing'), service.output).to.deep.equal([0, false]);
    expect(service.output).to.equal('working\ncleaned up\n');
  });

  it('the leader has logged a failed round, and gone on', async () => {
    const round = "async () => { if (rounds++ === 0) throw new Error('no database'); console.log('working'); }";
    const service = start('let rounds = 0;', replaced(exampleWith('campaign('), 'async () => {}', round));

    expect(await stop(service, 'billing'), service.output).to.deep.equal([0, false]);
    expect(service.output).to.include('no database');
  });

  // The programs share one test, so that their real deadline has to pass only once.
  it('a stuck job and a stuck leader exit at their deadline, and keep their locks', async () => {
    const endings = await Promise.all([stop(start(job(STUCK)), 'report'), stop(start(leader(STUCK)), 'billing')]);

    expect(endings).to.deep.equal(Array(2).fill([1, true]));
  });
});
