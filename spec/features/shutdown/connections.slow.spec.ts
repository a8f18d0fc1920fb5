/** What a shutdown does with connections that their clients would keep open. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { EventEmitter } from 'node:stream';
import { expect } from 'chai';
import { certificatePath } from '../../support/certificatePath';
import { useMasters } from '../../support/locks';
import { serverWith } from './programParts';
import { bodyOf, EARLY_DRAIN, LARGE_SIZE, useRunningServices, type RunningService } from './RunningService';
import { stretchTimers } from './stretchTimers';

interface Client extends EventEmitter {
  send(message: string): void;
  pause(): void;
  resume(): void;
  terminate(): void;
}

/** The package has no types of its own. */
const WebSocket = createRequire(__filename)('ws') as new (url: string, options: object) => Client;

const WAYS_TO_KEEP_ALIVE = {
  setHeader: "response.setHeader('Connection', 'keep-alive')",
  appendHeader: "response.appendHeader('connection', 'keep-alive')",
  setHeaders: "response.setHeaders(new Headers({ connection: 'keep-alive' }))",
  removeHeader: "response.removeHeader('Connection')",
  'writeHead with an object': "response.writeHead(200, { CONNECTION: 'keep-alive' })",
  'writeHead with a list': "response.writeHead(200, ['Connection', 'keep-alive'])",
};

describe('During a shutdown,', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const buildWork = useRunningServices(masters);
  const build = (program: string) => buildWork({ program, calls: 0 });
  const clients: Client[] = [];
  afterEach(() => clients.splice(0).forEach((client) => client.terminate()));

  for (const [way, code] of Object.entries(WAYS_TO_KEEP_ALIVE)) {
    it(`a handler cannot keep its connection alive with ${way}, but can change other headers`, async () => {
      const service = await build(`
        ${serverWith(`
          const body = await charge();
          response.setHeader('x-connection', 'a').appendHeader('x-connection', 'b').setHeader('connection-id', '1');
          response.removeHeader('connection-id');
          ${code};
          response.end(body);`)}
        shutDownOnSignal(lock, { stop: [server] });`)();
      const agent = service.newAgent();
      const [first, second] = [service.request(agent), bodyOf(service.request(agent))];
      await service.process.printed('working');
      await service.signal();
      service.finishWork();

      expect((await first).headers)
        .to.include({ connection: 'close', 'x-connection': 'a, b' })
        .and.not.have.property('connection-id');
      expect(await bodyOf(first)).to.equal('xxxx');
      expect(await second).to.include('ECONNREFUSED');
      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    });
  }

  it('a response keeps an override of writeHead on a prototype that it gets later, as in Express', async () => {
    const service = await build(`
      ${serverWith(`
        await charge();
        const base = Object.getPrototypeOf(response);
        Object.setPrototypeOf(response, {
          __proto__: base,
          writeHead(...args) { return base.writeHead.apply(this.setHeader('x-mark', 'overridden'), args); },
        });
        response.end();`)}
      shutDownOnSignal(lock, { stop: [server] });`)();
    const response = service.request();
    await service.process.printed('working');
    await service.signal();
    service.finishWork();

    expect((await response).headers).to.include({ connection: 'close', 'x-mark': 'overridden' });
  });

  for (const [form, headers] of [
    ['an object', "{ 'set-cookie': ['a=1', 'b=2'], Connection: 'keep-alive' }"],
    ['pairs after a reason', "'Fine', [['set-cookie', 'a=1'], ['set-cookie', 'b=2']]"],
    ['pairs', "[['set-cookie', 'a=1'], ['Connection', 'keep-alive'], ['set-cookie', 'b=2']]"],
    ['a flat list', "['set-cookie', 'a=1', 'Connection', 'keep-alive', 'set-cookie', 'b=2']"],
  ]) {
    it(`a response keeps the cookies that writeHead gets as ${form}`, async () => {
      const service = await build(`
        ${serverWith(`await charge(); response.writeHead(200, ${headers}).end();`)}
        shutDownOnSignal(lock, { stop: [server] });`)();
      const response = service.request();
      await service.process.printed('working');
      await service.signal();
      service.finishWork();

      expect((await response).headers).to.deep.include({ connection: 'close', 'set-cookie': ['a=1', 'b=2'] });
    });
  }

  /** Starts a service that answers each message with its work, and a client whose message it is working on. */
  async function startWebSocket(scheme: 'ws' | 'wss', more: string, variables: NodeJS.ProcessEnv = {}) {
    const service: RunningService = await build(`
      import { readFileSync } from 'node:fs';
      import { createServer } from 'node:${scheme === 'ws' ? 'http' : 'https'}';
      import { WebSocketServer } from 'ws';
      const server = createServer({ key: readFileSync(process.env.TLS_KEY), cert: readFileSync(process.env.TLS_CERT) });
      const sockets = new WebSocketServer({ server, perMessageDeflate: Boolean(process.env.IS_COMPRESSED) });
      sockets.on('connection', (socket) => socket.on('message', async () => socket.send(await charge())));
      shutDownOnSignal(lock, { stop: [server], cleanUp: () => console.log('cleaned up') });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      port = server.address().port;
      ${more}`)({ TLS_KEY: certificatePath('server.key'), TLS_CERT: certificatePath('server.crt'), ...variables });
    const client = new WebSocket(`${scheme}://127.0.0.1:${service.port}`, { rejectUnauthorized: false });
    clients.push(client);
    const answer = new Promise<number | string>((resolve) => {
      client.on('message', ({ length }: Buffer) => resolve(length)).on('close', () => resolve('lost'));
    });
    await once(client, 'open');
    client.on('error', () => {}).send('pay');
    await service.process.printed('working');
    return { service, client, answer };
  }

  /** Signals the service, and lets its work end once the shutdown waits for nothing else. */
  async function finishLast(service: RunningService): Promise<void> {
    await service.signal();
    await service.process.printed('responses finished');
    service.finishWork();
  }

  const REPORT_RESPONSES = `
    const { closeIdleConnections } = server;
    const responsesFinished = new Promise((resolve) => {
      server.closeIdleConnections = () => (closeIdleConnections.call(server), console.log('responses finished'), resolve());
    });`;

  /** With `EARLY_DRAIN`, the deadline is near once the lock has closed, so this sets the clock back. */
  const REPORT_DRAIN = `
    const { close } = lock;
    const now = performance.now.bind(performance);
    lock.close = async (...args) => {
      console.log('draining');
      await close.apply(lock, args);
      if (process.env.IS_PATIENT) performance.now = () => now() - 600_000;
      console.log('lock closed');
    };`;

  /** Signals the service, and lets its work end during the drain. */
  async function finishInDrain(service: RunningService): Promise<void> {
    await service.signal();
    await service.process.printed('draining');
    service.finishWork();
  }

  /** The compression ends only once the shutdown waits for it, however slow the machine is. */
  const SLOW_COMPRESSION = `
    const { DeflateRaw } = await import('node:zlib');
    const { flush } = DeflateRaw.prototype;
    const awaited = Promise.all([finished, responsesFinished]).then(() => new Promise((resolve) => {
      const { setTimeout: start } = globalThis;
      globalThis.setTimeout = (run, ms) => (ms === 250 && resolve(), start(run, ms === 250 ? 600_000 : ms));
    }));
    DeflateRaw.prototype.flush = function (...args) { awaited.then(() => flush.apply(this, args)); };`;

  for (const [when, finish, variables, closeCount] of [
    ['before the lock closes', finishLast, {}, 0],
    ['after the drain', finishInDrain, EARLY_DRAIN, 1],
  ] as const) {
    it(`the last holder's answer arrives on a compressed WebSocket ${when}`, async () => {
      const { service, client, answer } = await startWebSocket(
        'ws',
        `${REPORT_RESPONSES} ${REPORT_DRAIN} ${SLOW_COMPRESSION}
        awaited.then(() => console.log('waiting for the answer'));`,
        { IS_COMPRESSED: 'yes', RESULT_SIZE: '200000', ...variables },
      );
      await finish(service);

      expect(await answer).to.equal(200_000);
      await service.process.printed('waiting for the answer');
      expect(service.process.count('lock closed')).to.equal(closeCount);
      client.terminate();
      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    });
  }

  it('a message starts no work during the wait for answers, but the work of a timer is finished', async () => {
    const { service, client, answer } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES} ${SLOW_COMPRESSION}
      process.on('SIGUSR2', () => sleep(100).then(() => sockets.clients.forEach((socket) => socket._socket.destroy())));
      awaited.then(async () => {
        console.log('waiting for the answer');
        await lock.mutex(KEY + ' debit').withLock(() => once([...sockets.clients][0], 'close').then(() => sleep(50)));
        await lock.mutex(KEY + ' credit').withLock(() => console.log('credited'));
      });`,
    );
    await finishLast(service);
    await Promise.all([answer, service.process.printed('waiting for the answer')]);
    client.send('pay');
    service.process.child.kill('SIGUSR2');

    expect(await service.process.ended(), service.process.output).to.equal(0);
    expect([service.process.count('called'), service.process.count('credited')]).to.deep.equal([1, 1]);
  });

  for (const [title, name, isIdle] of [
    ['if work was running at the signal', 'lock', false],
    ['if the service is idle', 'lock', true],
    ['if that is the first use of the lock', 'unused', true],
  ] as const) {
    it(`the close listener of a WebSocket gets its lock ${title}`, async () => {
      const { service, answer } = await startWebSocket(
        'ws',
        `const unused = newLock();
        shutDownOnSignal(unused);
        const save = () => ${name}.mutex(KEY).withLock(() => sleep(50).then(() => console.log('saved')));
        sockets.on('connection', (socket) => socket.on('close', save));`,
      );
      if (!isIdle) await service.signal();
      service.finishWork();
      await answer;
      if (isIdle) await service.signal();

      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
      expect(service.process.output).to.match(/saved[^]*cleaned up/);
    });
  }

  it('the close listener of a WebSocket gets its lock although its socket is slow to close', async () => {
    const { service, answer } = await startWebSocket(
      'ws',
      `finished.then(() => ${stretchTimers(100)});
      sockets.on('connection', (socket, { socket: connection }) => {
        const destroy = connection.destroy.bind(connection);
        connection.destroy = () => setTimeout(destroy, 300);
        socket.on('close', () => lock.mutex(KEY).withLock(() => console.log('saved')));
      });`,
    );
    service.finishWork();
    await answer;
    await service.signal();

    expect([await service.process.ended(), service.process.count('saved')]).to.deep.equal([0, 1]);
  });

  it('the answer of a callback under a lock that was not passed arrives on its WebSocket', async () => {
    const { service, client, answer } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES}
      const other = newLock();
      lock.mutex = (...args) => other.mutex(...args);
      process.stdin.pause();
      responsesFinished.then(() => sleep(600)).then(() => process.stdin.resume());`,
    );
    await finishLast(service);

    expect(await answer).to.equal(4);
    client.terminate();
    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
  });

  const REPORT_WAIT = `
    responsesFinished.then(() => {
      const { setTimeout: start } = globalThis;
      globalThis.setTimeout = (run, ms) => (ms === 250 && console.log('waiting for answers'), start(run, ms));
    });`;

  it('answers are waited for if the work has ended in the first step', async () => {
    const { service } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES} ${REPORT_WAIT}
      const isDone = async () => { do await sleep(10); while (lock.getStatus().held > 0); };
      shutDownOnSignal(lock, { stop: [isDone] });`,
    );
    await finishLast(service);

    expect([await service.process.ended(), service.process.count('waiting for answers')]).to.deep.equal([0, 1]);
  });

  for (const [title, hasWork] of [
    ['answers are waited for if the work has begun in the first step', true],
    ['an idle service does not wait for answers, although a WebSocket is open', false],
  ] as const) {
    it(title, async () => {
      const { service, answer } = await startWebSocket(
        'ws',
        `${REPORT_RESPONSES} ${REPORT_WAIT}
        async function startWork() {
          const lease = await lock.mutex(KEY).acquire();
          await responsesFinished;
          setImmediate(() => lease.release());
        }
        if (${hasWork}) shutDownOnSignal(lock, { stop: [startWork] });`,
      );
      service.finishWork();
      await answer;
      await service.signal();

      expect(await service.process.ended()).to.equal(0);
      expect(service.process.count('waiting for answers') > 0).to.equal(hasWork);
    });
  }

  for (const scheme of ['ws', 'wss'] as const) {
    it(`a large answer arrives over ${scheme} although its client is slow to read it`, async () => {
      const { service, client, answer } = await startWebSocket(
        scheme,
        `${REPORT_RESPONSES}
        finished.then(() => {
          const { setTimeout: start } = globalThis;
          globalThis.setTimeout = (run, ms) => (ms === 1_000 && console.log('waiting for the client'), start(run, ms === 1_000 ? 600_000 : ms));
        });`,
        { RESULT_SIZE: String(LARGE_SIZE) },
      );
      client.pause();
      await finishLast(service);
      await service.process.printed('waiting for the client');
      client.resume();

      expect(await answer).to.equal(LARGE_SIZE);
      expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    });

    it(`a message over ${scheme} starts no work once the lock has closed`, async () => {
      const { service, client, answer } = await startWebSocket(
        scheme,
        `${REPORT_DRAIN}
        process.on('SIGUSR2', () => sleep(100).then(() => sockets.clients.forEach((socket) => socket._socket.destroy())));
        finished.then(() => ${stretchTimers(250)});`,
        EARLY_DRAIN,
      );
      await finishInDrain(service);
      await Promise.all([answer, service.process.printed('lock closed')]);
      client.send('pay');
      service.process.child.kill('SIGUSR2');

      expect([await service.process.ended(), service.process.count('called')]).to.deep.equal([0, 1]);
    });
  }

  it('a WebSocket whose client reads nothing is cut long before the deadline', async () => {
    const { service, client } = await startWebSocket('ws', REPORT_RESPONSES, { RESULT_SIZE: String(LARGE_SIZE) });
    client.pause();
    await finishLast(service);

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
  });

  it('the wait for a WebSocket leaves cleanUp its time before a near deadline', async () => {
    // A wait of the usual length would never end.
    const { service, client } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES} finished.then(() => ${stretchTimers(250, 1_000)});`,
      { RESULT_SIZE: String(LARGE_SIZE), ...EARLY_DRAIN },
    );
    client.pause();
    await finishLast(service);

    expect([await service.process.ended(), service.process.count('cleaned up')]).to.deep.equal([0, 1]);
  });
});
