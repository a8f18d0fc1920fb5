/** The steps of a shutdown, and what happens when one of them goes wrong. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { useMasters, useProxies } from '../../support/locks';
import { PATIENT_MS, until } from '../../support/until';
import { LOCK_OPTIONS, serverWith } from './programParts';
import { bodyOf, EARLY_DRAIN, SHORT_DEADLINE, useRunningServices } from './RunningService';
import { HTTP } from './services';

describe('A shutdown', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const buildWork = useRunningServices(masters);
  const build = (program: string) => buildWork({ program, calls: 0 });
  const buildServer = (program: string) => buildWork({ ...HTTP, program });

  it('serves webhooks that have been answered and wait for another host, and stops a follower', async () => {
    const service = await buildServer(`
      const otherHost = newLock();
      const [account] = await Promise.all([KEY, 'billing'].map((key) => otherHost.mutex(key).acquire()));
      void campaign(lock.mutex('billing'), () => console.log('error: it leads'));
      ${serverWith('response.writeHead(202).end(); void charge();')}
      server.once('close', () => setTimeout(() => account.release(), 500));
      shutDownOnSignal(lock, { stop: [server] });`)();
    service.finishWork();
    await Promise.all([1, 2, 3].map(() => bodyOf(service.request())));
    await service.signal();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(service.process.count('done with the lock')).to.equal(3);
    expect(service.process.output).not.to.match(/error|cancels/);
  });

  it('lets background work take one lock after another from a distant server, also through a second RedisLock', async () => {
    const service = await build(`
      const second = newLock();
      await second.open();
      shutDownOnSignal(second);
      void (async () => {
        await charge();
        for (const each of [lock, second, lock]) await each.mutex(KEY).withLock(() => console.log('next'));
      })();`)({ REDIS_PORT: String(proxies[0]?.port) }, 1);
    proxies[0]?.delay(100);
    await service.signal();
    service.finishWork();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(service.process.count('next')).to.equal(3);
  });

  for (const [kind, call] of [
    ['withLock under a lock that was not passed', 'newLock().mutex(KEY).withLock('],
    ['using', 'redlock.using([KEY], 600_000, '],
  ]) {
    const buildCallback = (cleanUp = '') =>
      build(`
        import { Redis } from 'ioredis';
        import Redlock from 'pip-services4-redlock-node/redlock';
        const redlock = new Redlock([new Redis(Number(REDIS_PORT), '127.0.0.1')], { options: ${LOCK_OPTIONS} });
        const running = ${call}async () => {
          console.log('called');
          await work();
          if (lock.isOpen()) console.log(await lock.mutex('further').withLock(() => 'nested'));
        });
        shutDownOnSignal(lock, { cleanUp() { console.log('cleaning'); ${cleanUp} } });`);

    it(`waits for a callback of ${kind}, and keeps its own lock open meanwhile`, async () => {
      const service = await buildCallback()({}, 1);
      await service.signal();
      // An idle process would exit meanwhile.
      await sleep(500);
      service.finishWork();

      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
      expect(service.process.output).to.match(/nested[^]*cleaning/);
    });

    it(`fails if it cuts off a callback of ${kind}, and leaves its key locked`, async () => {
      const service = await buildCallback()(EARLY_DRAIN, 1);
      await service.signal();

      expect(await service.outcome(), service.process.output).to.deep.equal([1, true]);
      expect(service.process.output).to.match(/cleaning[^]*cuts off callbacks of withLock or using \(1 still/);
    });

    it(`succeeds if cleanUp ends a callback of ${kind}`, async () => {
      const service = await buildCallback('return running;')(EARLY_DRAIN, 1);
      await service.signal();
      await service.process.printed('cleaning');
      service.finishWork();

      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    });
  }

  it('does not wait for a callback that hangs, if it lost its lock before the signal', async () => {
    const service = await build(`
      shutDownOnSignal(lock);
      void lock.mutex(KEY, { maxHold: 300 }).withLock(({ signal }) => {
        signal.addEventListener('abort', () => console.log('given up'));
        console.log('called');
        return work();
      });`)(EARLY_DRAIN, 1);
    await service.process.printed('given up');
    await service.signal();

    expect((await service.outcome())[0], service.process.output).to.equal(0);
  });

  it('drains after half of the time, and then grants only the locks that a holder awaits', async () => {
    const service = await build(`
      void lock.mutex(KEY).withLock(async () => {
        await work();
        console.log(await lock.mutex('further').withLock(() => 'nested'));
      });
      const timer = setInterval(() => {
        if (lock.isOpen()) return;
        clearInterval(timer);
        lock.mutex('new').acquire().catch(({ code }) => console.log(code));
      }, 10);`)(EARLY_DRAIN);
    await service.process.printed('working');
    await service.signal();
    await service.process.printed('NOT_OPENED');
    service.finishWork();

    expect([await service.outcome(), service.process.count('nested')]).to.deep.equal([[0, false], 1]);
  });

  it('lets the application drain the lock itself meanwhile, without ending that drain', async () => {
    const service = await build(`
      void charge();
      shutDownOnSignal(lock, { stop: [() => void setTimeout(() => lock.close({ drain: 600_000 }), 100)] });`)(
      { DEADLINE: '2000' },
      1,
    );
    await service.signal();

    expect(await service.outcome(), service.process.output).to.deep.equal([1, true]);
  });

  it('runs the latest cleanUp first, after the locks have closed, and goes on if one of them or a stop throws', async () => {
    const service = await build(`
      const second = newLock();
      await second.open();
      const note = (name) => () => console.log(name, lock.isOpen(), second.isOpen());
      const fail = (name) => () => { throw new Error(name + ' is broken'); };
      shutDownOnSignal(lock, { stop: [fail('a'), note('stop')], cleanUp: note('first') });
      shutDownOnSignal(lock, { cleanUp: fail('b') });
      shutDownOnSignal(second, { stop: null, deadline: null, cleanUp: () => sleep(100).then(note('last')) });
      shutDownOnSignal(lock, null);`)();
    await service.signal();

    expect(await service.process.ended()).to.equal(1);
    const { output } = service.process;
    expect(output).to.match(/stop true true[^]*last false false[^]*first false false/);
    expect(output)
      .to.include('error in stop[0]: Error: a is broken')
      .and.include('error in cleanUp: Error: b is broken');
  });

  it('closes a server that is added after the signal, and waits for a function that is', async () => {
    const service = await build(`
      import { createServer } from 'node:http';
      async function finishStarting() {
        const server = createServer();
        shutDownOnSignal(lock, { stop: [server, () => sleep(500).then(() => console.log('listens:', server.listening))] });
        await once(server.listen(0, '127.0.0.1'), 'listening');
      }
      shutDownOnSignal(lock, { stop: [finishStarting] });`)();
    await service.signal();

    expect(await service.process.ended(), service.process.output).to.equal(0);
    expect(service.process.output).to.include('listens: false');
  });

  it('is shared with another copy of the package, whose campaign and lock it closes', async () => {
    const service = await build(`
      // The query makes Node.js evaluate this bundle again, with all of the library.
      if (import.meta.url.includes('?')) {
        shutDownOnSignal(lock);
        void campaign(lock.mutex(KEY), () => (console.log('called'), work()));
        globalThis.onLoaded();
        await new Promise(() => {});
      }
      await new Promise((resolve) => ((globalThis.onLoaded = resolve), import(import.meta.url + '?copy')));`)({}, 1);
    await service.signal();
    // Without the other copy's holder, this process would be idle, and exit meanwhile.
    await sleep(500);
    service.finishWork();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(service.process.output).to.include('done with the lock');
  });

  it('releases nothing at the deadline, even if a listener of exit closes the lock', async () => {
    const start = buildServer(`
      ${HTTP.program}
      process.on('exit', () => (void lock.close(), console.log('still held:', lock.getStatus().held)));`);
    const service = await start(SHORT_DEADLINE, 1);
    await service.signal();

    expect(await service.outcome(), service.process.output).to.deep.equal([1, true]);
    expect(service.process.output).to.include('still held: 1');
  });

  it('does not open a lock that was never used', async () => {
    const service = await build(`
      const unused = new RedisLock('redis://127.0.0.1:' + REDIS_PORT);
      unused.open = async () => console.log('opened');
      shutDownOnSignal(unused);`)();
    await service.signal();

    expect([await service.process.ended(), service.process.count('opened')]).to.deep.equal([0, 0]);
  });

  it('ends at a later Ctrl+C, without a release', async () => {
    const service = await buildWork(HTTP)({}, 3);
    await until(() => !service.process.child.kill('SIGINT'), 'the process exits', PATIENT_MS);

    expect(await service.outcome(), service.process.output).to.deep.equal([1, true]);
    expect(service.process.output).to.include(
      `was interrupted while waiting for the responses of stop[0]. Locks held: "${service.key}"; awaited: "${service.key}"`,
    );
  });

  it('ignores a later SIGTERM, and a doubled Ctrl+C that a blocking step has delayed', async () => {
    const service = await build(`
      void charge();
      function block() {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_200);
        setTimeout(() => {
          process.once('SIGTERM', () => console.log('terminated'));
          process.kill(process.pid);
        }, 200);
      }
      shutDownOnSignal(lock, { stop: [block] });`)({ DOUBLED: 'SIGINT' }, 1);
    await service.signal('SIGINT');
    await service.process.printed('terminated');
    service.finishWork();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
  });

  it('names a stuck cleanUp at the deadline, and prints a key as text', async () => {
    const start = build(`
      shutDownOnSignal(lock, { cleanUp: () => (console.log('cleaning'), new Promise(() => {})) });
      if (process.env.HOLDS) await lock.mutex('a\\n\\u001b[2J').acquire();`);
    const [holder, cleaner] = await Promise.all([start({ ...SHORT_DEADLINE, HOLDS: 'yes' }), start()]);
    await Promise.all([holder.signal(), cleaner.signal()]);
    await cleaner.process.printed('cleaning');
    await until(() => !cleaner.process.child.kill('SIGINT'), 'the process exits', PATIENT_MS);

    expect([await holder.process.ended(), await cleaner.process.ended()]).to.deep.equal([1, 1]);
    expect(holder.process.output).to.include(String.raw`Locks held: "a\u000a\u001b[2J"`);
    expect(cleaner.process.output).to.include('while waiting for cleanUp. Locks held: none; awaited: none');
  });
});
