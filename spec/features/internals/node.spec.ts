/** The undocumented behaviour of Node.js on which the library relies. A change in it would cause no error. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs';
import { readFile as readFileAsync } from 'node:fs/promises';
import { createServer, get, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, Server as NetServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { LONG, useLocks } from '../../support/locks';

describe('Node.js', () => {
  let server: Server;
  let url = '';

  beforeEach(async () => {
    server = createServer();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  afterEach(() => {
    restore();
    server.close();
    server.closeAllConnections();
  });

  // A lease's signal checks the clock in that getter. If Node.js read its own field instead, work would start under a
  // lock that has expired while the event loop was blocked.
  describe('reads the getter aborted of a signal', () => {
    const locks = useLocks();

    for (const [name, start] of Object.entries<(signal: AbortSignal) => Promise<unknown>>({
      fetch: (signal) => fetch(url, { signal }),
      'http.get': (signal) => once(get(url, { signal }), 'response'),
      'fs.readFile': (signal) =>
        new Promise((resolve, reject) =>
          readFile(__filename, { signal }, (error) => (error ? reject(error) : resolve(null))),
        ),
      'readFile of fs/promises': (signal) => readFileAsync(__filename, { signal }),
      spawn: (signal) => once(spawn(process.execPath, ['--version'], { signal }), 'exit'),
      'setTimeout of timers/promises': (signal) => sleep(1, null, { signal }),
    })) {
      it(`in ${name}, which therefore notices an expiry before any timer has run`, async () => {
        server.on('request', (_, response: ServerResponse) => response.end());
        const lock = await locks.open({ uri: 'memory://internals' });
        const { signal } = await lock.mutex(name, { ttl: LONG }).acquire();
        const { now } = Date;
        stub(Date, 'now').callsFake(() => now() + 2 * LONG);
        const outcome = await start(signal).then(
          () => 'finished',
          (error: Error) => error.cause ?? error,
        );

        expect(outcome).to.have.property('code', 'LOCK_LOST');
      });
    }
  });

  // `ServerCloser` avoids the HTTP server's own `close`, which would cut off a response that is still being sent.
  describe('gives an HTTP server', () => {
    it('the close of net.Server.prototype, which stops listening but lets an ended response be sent', async () => {
      // This is more than the buffers of both sockets hold.
      const body = Buffer.alloc(32 * 2 ** 20);
      const request = get(url, { agent: false });
      const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
      response.end(body);
      const [reply] = (await once(request, 'response')) as [IncomingMessage];
      NetServer.prototype.close.call(server);

      expect([server.listening, response.writableFinished]).to.eql([false, false]);
      expect((await buffer(reply)).length).to.equal(body.length);
    });
  });
});
