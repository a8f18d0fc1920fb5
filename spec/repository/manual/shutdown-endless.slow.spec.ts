/** Runs each remedy of docs/shutdown.md for work that does not end by itself. */
import { once } from 'node:events';
import { expect } from 'chai';
import { LOCK_OPTIONS, PRELUDE, serverWith } from '../../features/shutdown/programParts';
import { bodyOf, EARLY_DRAIN, SHORT_DEADLINE, useRunningServices } from '../../features/shutdown/RunningService';
import { useMasters } from '../../support/locks';
import { codeIn } from '../../support/pages';
import { until } from '../../support/until';
import { blockWith } from './fragments';
import { useServices } from './Services';
import { callFor, PAGE, REMEDIES } from './shutdownPage';

const WEBSOCKET_HANDSHAKE = [
  'GET /live HTTP/1.1',
  'Host: localhost',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
  '\r\n',
].join('\r\n');

/** An empty text message of a WebSocket's client, with a mask of zeros. */
const MESSAGE = Buffer.from([0x81, 0x80, 0, 0, 0, 0]);

const WITH_REMEDY = { REMEDY: 'yes' };

describe('Work that does not end by itself:', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const buildWork = useRunningServices(masters);
  const build = (program: string) => buildWork({ program: `const { REMEDY } = process.env; ${program}`, calls: 0 });
  const buildProgram = useServices();
  const covered: string[] = [];

  /** Defines the test of the row that starts with `work`, and passes it the first code in that row's remedy. */
  function itOfRow(work: string, title: string, test: (remedy: string) => Promise<void>): void {
    const [name = '', remedy = ''] = [...REMEDIES].find(([row]) => row.startsWith(work)) ?? [];
    covered.push(name);
    it(`${work} ${title}`, () => test(codeIn(remedy)[0] ?? ''));
  }

  it('each row of the table has a test', () => {
    expect(covered).to.deep.equal([...REMEDIES.keys()]);
  });

  itOfRow('An event stream', 'lasts until the deadline, unless it gets the signal', async (remedy) => {
    const start = build(`
      import { addAbortSignal } from 'node:stream';
      ${serverWith(`if (REMEDY) ${remedy}; response.write('data: hello\\n\\n');`)}
      const stopping = ${callFor('node:http')}`);
    const [plain, remedied] = await Promise.all([start(SHORT_DEADLINE), start(WITH_REMEDY)]);
    // Node.js warns of a leak when a signal has more than ten listeners.
    const streams = [plain.request(), ...Array.from({ length: 12 }, () => remedied.request())];
    await Promise.all(streams);
    const ended = Promise.all(streams.map(bodyOf));
    await Promise.all([plain.signal(), remedied.signal()]);

    expect([await plain.process.ended(), await remedied.process.ended()]).to.deep.equal([1, 0]);
    expect(plain.process.output).to.include('while waiting for the responses of stop[0].');
    expect(remedied.process.output).not.to.match(/warning|error/i);
    await ended;
  });

  itOfRow('A WebSocket', 'gets its answer, can refuse new work, and does not block Fastify', async (remedy) => {
    const service = await build(`
      import fastify from 'fastify';
      import { WebSocketServer } from 'ws';
      const app = fastify();
      new WebSocketServer({ server: app.server }).on('connection', (socket) =>
        socket.on('message', async () => socket.send(${remedy} ? 'refused' : await charge())),
      );
      const stopping = ${callFor('Fastify')}
      await app.listen({ port: 0, host: '127.0.0.1' });
      port = app.server.address().port;`)();
    let received = '';
    const socket = service.newSocket().on('data', (chunk) => (received += String(chunk)));
    socket.write(WEBSOCKET_HANDSHAKE);
    await until(() => received.includes('101'), 'the WebSocket is open');
    socket.write(MESSAGE);
    await service.process.printed('working');
    await service.signal();
    socket.write(MESSAGE);
    await until(() => received.includes('refused'), 'the new work is refused');
    service.finishWork();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    await until(() => received.includes('xxxx'), 'the answer arrives');
  });

  itOfRow('A Socket.IO client', 'lasts until the deadline, unless Socket.IO is attached after the call', async () => {
    const start = build(`
      import { Server } from 'socket.io';
      ${serverWith('')}
      const io = new Server({ serveClient: false, pingInterval: 700_000 });
      if (!REMEDY) io.attach(server);
      ${callFor('node:http')}
      if (REMEDY) io.attach(server);
      server.on('request', ({ url }) => url.includes('sid=') && console.log('polling'));`);
    const [plain, remedied] = await Promise.all([start(SHORT_DEADLINE), start(WITH_REMEDY)]);
    for (const service of [plain, remedied]) {
      const url = `http://127.0.0.1:${service.port}/socket.io/?EIO=4&transport=polling`;
      const [, session] = /"sid":"(.*?)"/.exec(await (await fetch(url)).text()) ?? [];
      void fetch(`${url}&sid=${session}`).catch(() => {});
      await service.process.printed('polling');
      await service.signal();
    }

    expect([await plain.process.ended(), await remedied.process.ended()]).to.deep.equal([1, 0]);
  });

  itOfRow('A call that can wait for long', 'is cancelled with a message, or at once by the signal', async (remedy) => {
    const start = build(`
      const stopping = shutDownOnSignal(lock);
      await newLock().mutex(KEY).acquire();
      const mutex = lock.mutex(KEY, REMEDY ? { ${remedy} } : {});
      oncePer(mutex, 3_600_000, work, { retry: true }).catch((error) => console.log('failed with', error.name, error.code));
      while (lock.getStatus().waiters === 0) await sleep(10);`);
    const [plain, remedied] = await Promise.all([start(EARLY_DRAIN), start(WITH_REMEDY)]);
    await Promise.all([plain.signal(), remedied.signal()]);

    expect(await remedied.process.ended(), remedied.process.output).to.equal(0);
    expect(remedied.process.output).to.include('failed with AbortError').and.not.include('cancels');
    expect(await plain.process.ended(), plain.process.output).to.equal(0);
    expect(plain.process.output).to.match(new RegExp(`cancels the calls .* awaited: "${plain.key}"[^]*CLOSED`));
  });

  itOfRow('A loop', 'starts more work after the signal, unless it checks that', async (remedy) => {
    const start = build(`
      const stopping = shutDownOnSignal(lock);
      void (async () => {
        for (let turn = 0; turn < 3 && (!REMEDY || ${remedy}); turn += 1) await charge();
      })();`);
    const [plain, remedied] = await Promise.all([start(), start(WITH_REMEDY)]);
    for (const service of [plain, remedied]) {
      await service.process.printed('working');
      await service.signal();
      service.finishWork();
      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    }

    expect([plain.process.count('working'), remedied.process.count('working')]).to.deep.equal([3, 1]);
  });

  it('a lock of tryAcquireLock is not waited for if it comes from a second RedisLock', async () => {
    const service = await build(`
      const second = newLock();
      await second.open();
      await second.tryAcquireLock(null, KEY, 300_000);
      shutDownOnSignal(lock);`)();
    await service.signal();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, true]);
  });

  itOfRow(
    'A lease for the life of the process',
    'lasts until the deadline, unless it is from a second lock, and cleanUp releases it',
    async () => {
      const start = build(`
      const second = newLock();
      const lease = await (REMEDY ? second : lock).mutex(KEY).acquire({ autoRenew: true });
      shutDownOnSignal(lock, { cleanUp: () => lease.release() });`);
      const [plain, remedied] = await Promise.all([start(SHORT_DEADLINE), start(WITH_REMEDY)]);
      await Promise.all([plain.signal(), remedied.signal()]);

      expect(await plain.outcome()).to.deep.equal([1, true]);
      expect(await remedied.outcome()).to.deep.equal([0, false]);
    },
  );

  itOfRow(
    'A lease that you leave to expire',
    'lasts until it expires, unless it is released with keepFor',
    async (remedy) => {
      const start = build(`
      const keepFor = 300_000;
      const lease = await lock.mutex(KEY).acquire({ ttl: 30_000 });
      if (REMEDY) await lease.${remedy};
      shutDownOnSignal(lock, { stop: [() => process.env.EXPIRES && lease.extend(1_000).catch(() => {})] });`);
      const services = await Promise.all([start(SHORT_DEADLINE), start({ EXPIRES: 'yes' }), start(WITH_REMEDY)]);
      const [plain, expiring, remedied] = services;
      await Promise.all(services.map((service) => service.signal()));

      expect(await plain.outcome()).to.deep.equal([1, true]);
      expect(await expiring.process.ended(), expiring.process.output).to.equal(0);
      expect(await remedied.outcome()).to.deep.equal([0, true]);
    },
  );

  itOfRow('Background work', 'is waited for only in stop', async () => {
    const start = build(`
      const task = finished.then(charge);
      shutDownOnSignal(lock, { stop: [() => REMEDY && task] });`);
    const [plain, remedied] = await Promise.all([start(), start(WITH_REMEDY)]);
    await Promise.all([plain.signal(), remedied.signal()]);
    expect([await plain.process.ended(), plain.process.count('called')]).to.deep.equal([0, 0]);
    remedied.finishWork();

    expect(await remedied.outcome()).to.deep.equal([0, false]);
    expect(remedied.process.output).to.include('done with the lock');
  });

  it('work that outlives its request is finished if it was accepted, and refused after the signal', async () => {
    const service = await build(`
      ${serverWith(`
        if (request.url !== '/hold') return accept(response, () => finished.then(() => sleep(1_000)).then(charge));
        response.flushHeaders();
        finished.then(() => response.end());`)}
      ${blockWith(PAGE, 'const tasks').text}`)();
    // A response in progress keeps the idle connection open, however late its second request arrives.
    let held = '';
    const holding = service.newSocket().on('data', (chunk) => (held += String(chunk)));
    holding.write('GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await until(() => held.includes('200'), 'the long response has begun');
    const agent = service.newAgent();
    const accepted = await service.request(agent);
    await bodyOf(Promise.resolve(accepted));
    await service.signal();
    const refused = await service.request(agent);
    service.finishWork();

    expect([accepted.statusCode, refused.statusCode]).to.deep.equal([202, 503]);
    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(service.process.count('done with the lock')).to.equal(1);
  });

  itOfRow('Work under the drop-in', 'is waited for only in stop if it follows acquire', async () => {
    const start = build(`
      import { Redis } from 'ioredis';
      import Redlock from 'pip-services4-redlock-node/redlock';
      const redlock = new Redlock([new Redis(Number(REDIS_PORT), '127.0.0.1')], { options: ${LOCK_OPTIONS} });
      const held = await redlock.acquire([KEY], 600_000);
      const running = work().then(() => sleep(100)).then(() => held.release());
      shutDownOnSignal(new RedisLock(), { stop: [() => REMEDY && running], cleanUp: () => REMEDY && redlock.quit() });`);
    const [plain, remedied] = await Promise.all([start(), start(WITH_REMEDY)]);
    for (const service of [plain, remedied]) {
      await service.process.printed('working');
      await service.signal();
    }
    remedied.finishWork();

    expect(await plain.outcome(), plain.process.output).to.deep.equal([0, true]);
    expect(await remedied.outcome(), remedied.process.output).to.deep.equal([0, false]);
  });

  itOfRow('A script', 'exits with 143 halfway, and with 0 once it has set its code', async (remedy) => {
    // The other programs of this file pass `stop`, and so exit with 0.
    const start = buildProgram(
      PRELUDE,
      `shutDownOnSignal(lock);
      process.on('SIGTERM', () => console.log('stopping'));
      await charge();
      if (process.env.HAS_MORE_STEPS) await sleep(600_000);
      ${remedy};`,
    );
    const endings = [{ HAS_MORE_STEPS: 'yes' }, {}].map(async (variables, index) => {
      const script = start({ ...variables, KEY: `script-${index}`, REDIS_PORT: String(masters[0]?.port) });
      await script.printed('working');
      script.child.kill('SIGTERM');
      await script.printed('stopping');
      script.child.stdin.write('finish');
      return script.ended();
    });

    expect(await Promise.all(endings)).to.deep.equal([143, 0]);
  });

  itOfRow('An export', 'fails the process, but learns of that only from a pipeline', async (remedy) => {
    const start = build(`
      import { Readable } from 'node:stream';
      import { pipeline } from 'node:stream/promises';
      const rows = ['first', 'second'];
      async function exportRows() {
        if (REMEDY) await ${remedy};
        else for (const row of rows) await sleep(10, process.stdout.write(row));
      }
      shutDownOnSignal(lock, { stop: [() => lock.mutex(KEY).withLock(exportRows)] });`);
    const [plain, remedied] = await Promise.all([start(), start(WITH_REMEDY)]);
    for (const { child } of [plain.process, remedied.process]) {
      await once(child.stdout.destroy(), 'close');
      child.kill('SIGINT');
    }

    expect(await plain.outcome(), plain.process.output).to.deep.equal([1, false]);
    expect(plain.process.output).not.to.include('EPIPE');
    expect(await remedied.outcome()).to.deep.equal([1, false]);
    expect(remedied.process.output).to.match(/continues after an error.*EPIPE/);
  });

  itOfRow('Telemetry', 'loses its last batch, unless cleanUp flushes it', async (remedy) => {
    const start = build(`
      import { TracerProvider, BatchSpanProcessor } from '@opentelemetry/sdk-trace';
      const exporter = {
        export: ([{ name }], done) => setTimeout(() => (console.log('exported', name), done({ code: 0 })), 100),
        shutdown: async () => {},
      };
      const spanProcessors = [new BatchSpanProcessor({ exporter, scheduledDelayMillis: 600_000 })];
      const provider = new TracerProvider({ spanProcessors });
      provider.getTracer('shop').startSpan('payment').end();
      shutDownOnSignal(lock, REMEDY ? { ${remedy} } : {});`);
    const services = await Promise.all([start(), start(WITH_REMEDY)]);
    await Promise.all(services.map((service) => service.signal()));

    expect(await Promise.all(services.map(({ process }) => process.ended()))).to.deep.equal([0, 0]);
    expect(services.map(({ process }) => process.count('exported payment'))).to.deep.equal([0, 1]);
  });

  itOfRow('A worker thread', 'is warned, and finishes if stop tells it to drain', async () => {
    const service = await build(`
      import { isMainThread, parentPort, Worker } from 'node:worker_threads';
      shutDownOnSignal(lock);
      if (!isMainThread) {
        await lock.mutex(KEY).withLock(async () => {
          parentPort.postMessage('working');
          await once(parentPort, 'message');
          void lock.close({ drain: 700_000 }).then(() => process.exit());
          await sleep(500);
          console.log('the thread holds', lock.getStatus().held);
        });
        await new Promise(() => {});
      }
      const thread = new Worker(new URL(import.meta.url));
      await once(thread, 'message');
      shutDownOnSignal(lock, { stop: [() => (thread.postMessage('stop'), once(thread, 'exit'))] });`)();
    await service.process.printed('has no effect in a worker thread');
    await service.signal();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(service.process.output).to.include('the thread holds 1');
  });
});
