/** Runs each recipe for shutting down in a process of its own, and signals that process while it has work in progress. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { Queue } from 'bullmq';
import { expect } from 'chai';
import { freePort } from '../../support/freePort';
import { GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';
import { limitToBeat, PATIENT_MS, until } from '../../support/until';
import { keepRequesting } from './busyClients';
import { blockWith, partBefore, replaced } from './fragments';
import { pageAt } from '../../support/pages';
import { Programs } from './programs';

/** Fastify's default. A service that waits for its keep-alive connections exits only after this time. */
const KEEP_ALIVE_MS = 72_000;

const OPTIONS = JSON.stringify({ ...GENEROUS_TIMEOUTS, ttl: 600_000, restart_guard: 600_000 });

/**
 * Defines `work`, which lasts until after the signal, and `charge`, whose callers queue for one lock to do it. All but the first
 * are still waiting when the shutdown begins. A SIGINT comes twice, as it does if `npm start` passes on the terminal's Ctrl+C.
 */
const WORK = `
const signalled = new Promise((resolve) => process.once('SIGTERM', resolve).once('SIGINT', resolve));
process.once('SIGINT', () => setImmediate(() => process.kill(process.pid, 'SIGINT')));
const work = () => signalled.then(() => new Promise((resolve) => setTimeout(resolve, 100, 'paid')));
const charge = (lock) => {
  console.log('called');
  return lock.mutex('account', { timeout: Infinity }).withLock(work);
};`;

/** Stands in for the agent that PM2 loads into each process. It keeps the event loop alive, so a handler has to end the process. */
const AGENT = 'setInterval(() => {}, 60_000);';

/** Returns the first code block of a page that handles SIGTERM. */
const recipeOn = (file: string): string => blockWith(file, "'SIGTERM'").text;

describe('The recipe for shutting down', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  let programs: Programs;
  let child: ChildProcessWithoutNullStreams;
  let agent: Agent;
  let output: string;

  beforeEach(() => {
    programs = new Programs();
    agent = new Agent({ keepAlive: true });
  });
  afterEach(() => {
    child.kill('SIGKILL');
    agent.destroy();
    programs.remove();
  });

  const createLock = (): string => `
    import { campaign, Context, isLockError, oncePer, RedisLock } from 'pip-services4-redlock-node';
    import { setTimeout as sleep } from 'node:timers/promises';
    const lock = new RedisLock('${masters[0]?.uri}', ${OPTIONS});`;

  function start(...parts: readonly string[]): void {
    const block = { file: 'service.md', language: 'ts', line: 1, text: [AGENT, ...parts].join('\n') };
    programs.build([block]);
    child = programs.start(block);
    output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  }

  const printed = (word: string, times = 1): Promise<void> =>
    until(() => output.split(word).length > times, `the process prints "${word}"`, PATIENT_MS);

  const isLocked = async (): Promise<boolean> => (await masters[0]?.command('EXISTS', 'account')) === 1;

  /** Sends the signal once the lock is held, and returns how the process has ended. */
  async function stopWith(signal: NodeJS.Signals): Promise<number | string | null> {
    await until(isLocked, 'the lock is held', PATIENT_MS);
    const closed = once(child, 'close');
    child.kill(signal);
    const ending = (): number | string | null => child.exitCode ?? child.signalCode;
    await until(() => ending() !== null, 'the process exits', limitToBeat(KEEP_ALIVE_MS));
    await closed;
    expect(await isLocked(), 'the lock is still held').to.equal(false);
    return ending();
  }

  async function expectRequestsToFinish(port: number, signal: NodeJS.Signals): Promise<void> {
    await printed('listening');
    const request = (): Promise<string> =>
      new Promise<IncomingMessage>((resolve, reject) => {
        get({ host: '127.0.0.1', port, path: '/pay', agent }, resolve).on('error', reject);
      }).then(readText, String);
    const responses = Promise.all([request(), request(), request()]);
    await printed('called', 3);

    expect(await stopWith(signal), output).to.equal(0);
    expect(await responses).to.deep.equal(['paid', 'paid', 'paid']);
  }

  /** The recipe of a queue worker without its demonstration. Its jobs do `work` under the lock `account`. */
  function workerIn(file: string): string {
    let recipe = partBefore(pageAt(`examples/recipes/${file}`).text, '// This example');
    recipe = replaced(recipe, '6381', String(masters[0]?.port));
    recipe = replaced(recipe, /(new (?:RedisLock|Locks)\(\w+)\)/, `$1, ${OPTIONS})`);
    recipe = replaced(recipe, '`accounts/${data.account}`', "'account'");
    return replaced(recipe, '() => pay(data)', 'work');
  }

  const leader = (): string => replaced(blockWith('docs/jobs.md', 'campaign(').text, "'billing'", "'account'");

  it('work beside a leader that outlasts the drain is reported, and gets no time to go on without its lock', async () => {
    const stuck = `
      const lease = await lock.mutex('stuck').acquire();
      lease.signal.onabort = () => lock.close().then(() => sleep(900, 'late write')).then(console.log);`;
    start(createLock(), stuck, leader());
    await printed('leading');

    expect(await stopWith('SIGTERM'), output).to.equal(0);
    expect(output)
      .to.match(/"stuck".*drain/)
      .and.not.include('late write');
  });

  /** Each recipe for an HTTP server, as a service that responds to `/pay` with the result of a function `pay`. */
  const SERVICES: Readonly<Record<string, (port: number) => string>> = {
    'node:http': (port) => `
      import { createServer } from 'node:http';
      const server = createServer({ keepAliveTimeout: ${KEEP_ALIVE_MS} }, (_request, response) => {
        pay().then((result) => response.end(result), (error) => response.end(error.code));
      }).listen(${port}, '127.0.0.1', () => console.log('listening'));
      ${recipeOn('docs/locks.md')}`,
    Fastify: (port) => `
      ${partBefore(recipeOn('docs/recipes.md'), '// A real service')}
      app.get('/pay', () => pay());
      await app.listen({ port: ${port}, host: '127.0.0.1' });
      console.log('listening');`,
  };

  for (const [name, service] of Object.entries(SERVICES)) {
    for (const client of ['waits', 'has disconnected']) {
      it(`a ${name} service leaves the lock of stuck work to expire if its client ${client}`, async () => {
        const port = await freePort();
        const pay =
          "const pay = () => lock.mutex('account').withLock(() => new Promise(() => console.log('working')));";
        // The deadline and the drain are shortened alike, so that they keep their order.
        const quickService = service(port).replace(/\b(\d+)_000\b/g, (_, seconds: string) => `${seconds}0`);
        start(createLock(), pay, quickService);
        await printed('listening');
        const request = get({ host: '127.0.0.1', port, path: '/pay' }).on('error', () => {});
        await printed('working');
        if (client === 'has disconnected') request.destroy();
        child.kill('SIGTERM');
        await until(() => child.exitCode !== null && child.stderr.readableEnded, 'the process exits', PATIENT_MS);

        expect([child.exitCode, await isLocked()], output).to.deep.equal([1, true]);
        expect(output).to.include('shutdown');
      });
    }

    it(`a ${name} service exits although clients keep sending requests on their connections`, async () => {
      const port = await freePort();
      const pay = "const pay = () => lock.mutex(String(Math.random())).withLock(() => sleep(300, 'paid'));";
      start(createLock(), pay, service(port));
      await printed('listening');
      let responseCount = 0;
      const clients = Array.from({ length: 16 }, () => keepRequesting(port, '/pay', () => (responseCount += 1)));
      await until(() => responseCount >= clients.length, 'the clients are being served', PATIENT_MS);
      child.kill('SIGTERM');

      expect(await once(child, 'close'), output).to.deep.equal([0, null]);
      await Promise.all(clients);
    });

    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      it(`a ${name} service answers the requests on its keep-alive connections, and exits on ${signal}`, async () => {
        const port = await freePort();
        start(createLock(), WORK, 'const pay = () => charge(lock);', service(port));

        await expectRequestsToFinish(port, signal);
      });
    }
  }

  /** Each handler that waits for a server or a worker, with something to close that never finishes. */
  const NEVER_CLOSING: Readonly<Record<string, () => readonly string[]>> = {
    'node:http': () => [
      createLock(),
      'const server = { close() {}, closeIdleConnections() {}, prependListener() {} };',
      recipeOn('docs/locks.md'),
    ],
    Fastify: () => [createLock(), partBefore(recipeOn('docs/recipes.md'), '// A real service'), 'app.close = hang;'],
    BullMQ: () => [workerIn('bullmq.mts'), 'worker.close = hang;'],
    'Pip.Services': () => [
      createLock(),
      'const container = { run() {}, close: hang };',
      recipeOn('docs/pip-services.md'),
    ],
  };
  for (const [name, parts] of Object.entries(NEVER_CLOSING)) {
    it(`a later Ctrl+C ends a shutdown of ${name} that hangs`, async () => {
      start('const hang = () => new Promise(() => {});', ...parts(), "console.log('started');");
      await printed('started');
      await until(() => !child.kill('SIGINT'), 'the process exits');

      expect(child.signalCode, output).to.equal('SIGINT');
    });
  }

  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    // After its hooks, Nest ends the process with the signal that it has received.
    for (const [file, ending] of Object.entries({ 'bullmq.mts': 0, 'nestjs.mts': signal })) {
      it(`the worker of ${file} finishes its running jobs, leaves the others in the queue, and exits on ${signal}`, async () => {
        const queue = new Queue('payments', { connection: { host: '127.0.0.1', port: masters[0]?.port ?? 0 } });
        try {
          start(WORK, workerIn(file), "await queue.addBulk(Array(100).fill({ name: 'pay', data: {} }));");
          await until(async () => (await queue.getActiveCount()) === 10, 'ten jobs are running', PATIENT_MS);

          expect(await stopWith(signal), output).to.equal(ending);
          // A job whose attempt has failed would be delayed.
          const counts = await queue.getJobCounts('completed', 'waiting', 'active', 'delayed', 'failed');
          expect(counts).to.include({ completed: 10, waiting: 90, active: 0, delayed: 0, failed: 0 });
        } finally {
          await queue.obliterate({ force: true });
          await queue.close();
        }
      });
    }

    it(`a NestJS application lets a holder outside of its workers finish, and exits on ${signal}`, async () => {
      start(WORK, workerIn('nestjs.mts'), 'console.log(await charge(app.get(Locks)));');

      expect(await stopWith(signal), output).to.equal(signal);
      expect(output).to.equal('called\npaid\n');
    });

    it(`a periodic job finishes its run, and exits on ${signal}`, async () => {
      const recipe = replaced(blockWith('docs/jobs.md', 'setInterval').text, "mutex('report')", "mutex('account')");
      const report = "(console.log('started'), console.log(await work()))";
      start(createLock(), WORK, replaced(recipe, "console.log('sent')", report));
      await printed('started');

      expect(await stopWith(signal), output).to.equal(0);
      expect(output).to.include('paid').and.not.include('CLOSED');
    });

    it(`a leader gives up its lock, cleans up, and exits on ${signal}`, async () => {
      start(createLock(), leader(), "console.log(await sleep(50, 'cleaned up'));");
      await printed('leading');

      expect(await stopWith(signal), output).to.equal(0);
      expect(output).to.equal('leading\ncleaned up\n');
    });

    it(`a Pip.Services container releases its locks on ${signal}, and exits`, async () => {
      // This package does not depend on ProcessContainer. Like that class, the stand-in exits at once on Ctrl+C.
      const container = `
        const container = {
          run: () => process.on('SIGINT', () => process.exit(1)),
          close: (context) => work().then(() => lock.close(context)),
        };`;
      start(createLock(), container, recipeOn('docs/pip-services.md'), WORK, "await lock.mutex('account').acquire();");

      expect(await stopWith(signal), output).to.equal(0);
    });
  }
});
