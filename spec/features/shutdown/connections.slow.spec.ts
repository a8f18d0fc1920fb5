/** What a shutdown does with connections that their clients would keep open. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { EventEmitter } from 'node:stream';
import { expect } from 'chai';
import { bodyOf, useRunningServices, type RunningService } from '../../repository/manual/RunningService';
import { serverWith } from '../../repository/manual/shutdownWork';
import { certificatePath } from '../../support/certificatePath';
import { useMasters } from '../../support/locks';
import { stretchTimers } from './stretchTimers';

interface Client extends EventEmitter {
  send(message: string): void;
  pause(): void;
  resume(): void;
  terminate(): void;
}

/** The package has no types of its own. */
const WebSocket = createRequire(__filename)('ws') as new (url: string, options: object) => Client;

/** More than the kernel's buffers hold. */
const LARGE_SIZE = 12_000_000;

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
    server.closeIdleConnections = () => (closeIdleConnections.call(server), console.log('responses finished'));`;

  const REPORT_CLOSED_LOCK = `
    const { close } = lock;
    lock.close = (...args) => close.apply(lock, args).then(() => console.log('lock closed'));`;

  it("the last holder's answer arrives on a compressed WebSocket", async () => {
    // The compression ends only after the lock has closed, however slow the machine is.
    const { service, client, answer } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES}
      const { DeflateRaw } = await import('node:zlib');
      const { flush } = DeflateRaw.prototype;
      const { close } = lock;
      const closed = new Promise((resolve) => (lock.close = (...args) => close.apply(lock, args).then(resolve)));
      DeflateRaw.prototype.flush = function (...args) { closed.then(() => flush.apply(this, args)); };
      finished.then(() => ${stretchTimers(250)});`,
      { IS_COMPRESSED: 'yes', RESULT_SIZE: '200000' },
    );
    await finishLast(service);

    expect(await answer).to.equal(200_000);
    client.terminate();
    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
  });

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
        `${REPORT_RESPONSES} ${REPORT_CLOSED_LOCK}
        process.on('SIGUSR2', () => sleep(100).then(() => sockets.clients.forEach((socket) => socket._socket.destroy())));
        finished.then(() => ${stretchTimers(250)});`,
      );
      await finishLast(service);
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
    // The clock says that 100 ms are left, and a wait of the usual length would never end.
    const { service, client } = await startWebSocket(
      'ws',
      `${REPORT_RESPONSES}
      const now = performance.now.bind(performance);
      let nearEndMs;
      process.prependListener('SIGTERM', () => (nearEndMs = now() + 599_900));
      const { close } = lock;
      lock.close = (...args) => close.apply(lock, args).then(() => {
        performance.now = () => nearEndMs;
        ${stretchTimers(250, 1_000)}
      });`,
      { RESULT_SIZE: String(LARGE_SIZE) },
    );
    client.pause();
    await finishLast(service);

    expect([await service.process.ended(), service.process.count('cleaned up')]).to.deep.equal([0, 1]);
  });
});
