import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { ServerCloser } from '../../../../lib/recipes/shutdown/ServerCloser';
import { certificatePath } from '../../../support/certificatePath';
import { collectGarbage } from '../../../support/collectGarbage';
import { nextTick, useFakeTimerScope } from '../../../support/fakeTimers';
import { until } from '../../../support/until';

const HOST = '127.0.0.1';
const REQUEST = 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n';
const UPLOAD = 'POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n';

const certificate = (name: string): Buffer => readFileSync(certificatePath(name));

describe('ServerCloser', () => {
  const withFakeTimers = useFakeTimerScope();
  let server: Server;
  let client: Socket;
  let received: string;
  /** The server's end of the connection. */
  let accepted: WeakRef<Socket>;

  afterEach(() => {
    client.destroy();
    server.close();
    server.closeAllConnections();
  });

  async function start(given: Server = createServer(), connectTo = (port: number) => connect(port, HOST)) {
    server = Object.assign(given, { keepAliveTimeout: 0 });
    const closer = new ServerCloser(server);
    await once(server.listen(0, HOST), 'listening');
    received = '';
    client = connectTo((server.address() as AddressInfo).port).on('data', (chunk) => (received += String(chunk)));
    accepted = new WeakRef(((await once(server, 'connection')) as [Socket])[0]);
    return closer;
  }

  async function send(request = REQUEST, event = 'request'): Promise<ServerResponse> {
    client.write(request);
    return ((await once(server, event)) as [IncomingMessage, ServerResponse])[1];
  }

  /** Whether the promise is still pending after far more than the time for which idle connections stay open. */
  const isPending = (promise: Promise<void>): Promise<boolean> =>
    Promise.race([promise.then(() => false), sleep(600, true)]);

  it('serves one more request on a connection whose headers were sent before, and then closes it', async () => {
    const closer = await start();
    const first = await send();
    first.flushHeaders();
    server.on('request', (_, response: ServerResponse) => response.flushHeaders());

    // The time stands still, so that a stall cannot close the connection before the next request.
    await withFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }, async (clock) => {
      let isFinished = false;
      const finished = closer.finishResponses().then(() => (isFinished = true));
      await once(first.end('first'), 'close');
      await nextTick();
      expect(isFinished).to.equal(false);
      const second = await send();
      await clock.tickAsync(10_000);
      await nextTick();
      await nextTick();
      expect(isFinished).to.equal(false);
      second.end('second');
      await Promise.all([once(client, 'close'), finished]);
    });

    expect(received).to.match(/keep-alive[^]*first[^]*connection: close[^]*second/);
  });

  it('closes an idle connection', async () => {
    const closer = await start();
    await once((await send()).end(), 'close');
    await closer.finishResponses();

    await until(() => client.destroyed, 'the connection is closed');
  });

  it('keeps a connection whose request is still arriving, and answers that before it disconnects', async () => {
    const closer = await start();
    client.write(REQUEST.slice(0, 10));
    await until(() => accepted.deref()?.bytesRead === 10, 'the start of the request has arrived');
    await closer.finishResponses();
    const response = await send(REQUEST.slice(10));
    const disconnected = closer.discardInput().then(() => closer.disconnect());
    expect(await isPending(disconnected)).to.equal(true);
    response.end('late');
    await Promise.all([once(client, 'close'), disconnected]);

    expect(received).to.include('late');
  });

  it('takes no request while the last answers of other connections leave', async () => {
    const closer = await start();
    let requests = 0;
    server.on('request', () => (requests += 1));

    await closer.discardInput();
    await once(client.end(REQUEST), 'close');

    expect(requests).to.equal(0);
  });

  it('waits for the last of several pipelined responses', async () => {
    const closer = await start();
    const [first, second] = [await send(), await send()];
    const finished = closer.finishResponses();
    first.end('first');
    expect(await isPending(finished)).to.equal(true);
    second.end('second');
    await finished;

    await until(() => /first[^]*second/.test(received), 'both responses arrive');
  });

  it('does not wait for the pipelined responses of a TLS connection that has closed', async () => {
    const secure = createHttpsServer({ key: certificate('server.key'), cert: certificate('server.crt') });
    const closer = await start(secure, (port) => connectTls({ host: HOST, port, rejectUnauthorized: false }));
    await send();
    await send();
    let isFinished = false;
    const finished = closer.finishResponses();
    void finished.then(() => (isFinished = true));
    expect(await isPending(finished)).to.equal(true);
    client.destroy();

    await until(() => isFinished, 'the server has closed');
  });

  it('waits for an upload that the server handles in checkContinue', async () => {
    const closer = await start(createServer().on('checkContinue', () => {}));
    const response = await send(UPLOAD, 'checkContinue');
    const finished = closer.finishResponses();
    expect(await isPending(finished)).to.equal(true);
    response.end();
    await finished;
  });

  it('lets any other server continue an upload by itself', async () => {
    await start();
    client.write(UPLOAD);

    await until(() => received.includes('100 Continue'), 'the server asks for the body');
  });

  it('keeps neither the last response of an idle connection in memory, nor a connection that has closed', async () => {
    const closer = await start();
    const response = await send().then((sent) => new WeakRef(sent.end()));
    const isCollected = (reference: WeakRef<object>): boolean => (collectGarbage(), reference.deref() === undefined);

    await until(() => isCollected(response), 'the response is collected');
    client.destroy();
    await until(() => isCollected(accepted), 'the connection is collected');
    await closer.finishResponses();
  });
});
