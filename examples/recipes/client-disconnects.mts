/**
 * A request that waits for a lock stops waiting when its client has gone. The signal aborts when the response emits `close`. Do not
 * use the `close` event of the request, because that fires as soon as the body of a POST has been read. In Fastify, the response is
 * `reply.raw`.
 *
 * The signal cancels only the wait. To stop the work too, check `client.signal` inside the callback.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { RedisLock } from 'pip-services4-redlock-node';

const lock = new RedisLock('redis://127.0.0.1:6379');
const order = lock.mutex('orders/17', { timeout: 60_000 });

const server = createServer((_request, response) => {
  const client = new AbortController();
  response.on('close', () => client.abort());
  order
    .withLock(() => response.end('paid'), { signal: client.signal })
    .catch(() => {
      if (client.signal.aborted) console.log('stopped waiting'); // stopped waiting
      response.writeHead(503).end();
    });
});

// This example holds the lock, and sends itself a request whose client gives up.
const holder = await order.acquire();
await once(server.listen(0, '127.0.0.1'), 'listening');
const browser = new AbortController();
server.once('request', () => setTimeout(() => browser.abort(), 100));
await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { signal: browser.signal }).catch(() => {});
await once(server.close(), 'close');
await holder.release();
await lock.close();
