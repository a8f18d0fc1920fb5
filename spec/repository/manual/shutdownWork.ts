/** A program for each kind of service in docs/shutdown.md. */
import { GENEROUS_TIMEOUTS } from '../../support/locks';
import { codeIn } from '../../support/pages';
import { blockWith, partBefore } from './fragments';
import { callFor, CAMPAIGN, REMEDIES } from './shutdownPage';

/** Fastify's default. A service that waits for its keep-alive connections exits only after this time. */
export const KEEP_ALIVE_MS = 72_000;

/** The TTL is longer than any test, so that an expiry cannot pass for a release. */
export const LOCK_OPTIONS = JSON.stringify({ ...GENEROUS_TIMEOUTS, ttl: 600_000, restart_guard: 600_000 });

/**
 * Defines an open `lock`, and these functions:
 *
 * - `work` ignores its signal, and lasts until the process gets input. It then prints whether the lock is still held.
 * - `charge` queues for the lock `KEY` to do that work.
 */
export const PRELUDE = `
  import cluster from 'node:cluster';
  import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { campaign, Descriptor, isLockError, oncePer, RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';
  const { KEY, REDIS_PORT, QUEUE_PORT = REDIS_PORT, NODE_TIMEOUT, RESULT_SIZE = 4 } = process.env;
  const CALLS = Number(process.env.CALLS ?? 0);
  const newLock = () =>
    new RedisLock('redis://127.0.0.1:' + REDIS_PORT, { ...${LOCK_OPTIONS}, ...(NODE_TIMEOUT && { node_timeout: NODE_TIMEOUT }) });
  const lock = newLock();
  await lock.open();
  const finished = cluster.isWorker ? once(process, 'message') : once(process.stdin, 'data');
  async function work() {
    console.log('working');
    await finished;
    console.log(lock.getStatus().held > 0 ? 'done with the lock' : 'done without the lock');
    return 'x'.repeat(RESULT_SIZE);
  }
  const charge = () => (console.log('called'), lock.mutex(KEY, { timeout: Infinity }).withLock(work).catch(String));
  let port = 0;
  let hasWorkers = false;`;

/**
 * Follows the program's own call. It sets the deadline, adds a step that fails if `FAILS` is set, and makes the signal
 * `DOUBLED` come twice, as it does if npm passes on one that the whole process group has received. With
 * `IS_PATIENT`, the deadline still limits the wait for calls, but its timer is late, so that a stall cannot end the process.
 */
export const POSTLUDE = `
  const { DEADLINE = 600_000, DOUBLED, FAILS, IS_PATIENT } = process.env;
  if (IS_PATIENT) {
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (run, ms, ...rest) => setTimeout(run, ms === Number(DEADLINE) ? 600_000 : ms, ...rest);
  }
  shutDownOnSignal(lock, {
    deadline: hasWorkers ? 600_000 : Number(DEADLINE),
    stop: [() => console.log('stopping'), () => FAILS && Promise.reject(new Error('the consumer is broken'))],
  });
  if (DOUBLED && cluster.isPrimary) {
    process.once(DOUBLED, () => {
      process.once(DOUBLED, () => console.log('signalled twice'));
      process.kill(process.pid, DOUBLED);
    });
  }
  if (cluster.isWorker) process.send(port);
  else console.log('port', port, 'ready');`;

export interface Work {
  /** A program that is not a server starts its work by itself, unless `CALLS` is 0. */
  readonly program: string;
  /** How many calls are in progress in a busy service. All but one of them wait for the lock. */
  readonly calls: number;
  /** The protocol of the program's server, which does its work for a request to `/pay`. */
  readonly protocol?: 'http' | 'http2';
  /** How many processes the service has. The default is 1. */
  readonly processes?: number;
}

const HOST = "'127.0.0.1'";

/** Defines a listening `server`, which calls the handler with each `response`. */
export const serverWith = (handler: string): string => `
  const { createServer } = await import('node:http');
  const server = createServer({ keepAliveTimeout: ${KEEP_ALIVE_MS} }, async (request, response) => { ${handler} });
  await once(server.listen(0, ${HOST}), 'listening');
  port = server.address().port;`;

const HTTP_SERVER = serverWith('response.end(await charge());');

export const HTTP: Work = { program: `${HTTP_SERVER} ${callFor('node:http')}`, calls: 3, protocol: 'http' };

export const FASTIFY: Work = {
  program: `
    ${partBefore(blockWith('docs/recipes.md', 'fastify').text, '// A real service')}
    ${callFor('Fastify')}
    await app.get('/pay', () => charge()).listen({ port: 0, host: ${HOST} });
    port = app.server.address().port;`,
  calls: 3,
  protocol: 'http',
};

/** The worker must leave two of the jobs in the queue. */
export const QUEUE_WORKER = `
  import { Queue, Worker } from 'bullmq';
  const connection = { host: ${HOST}, port: Number(QUEUE_PORT) };
  if (CALLS > 0) await new Queue(KEY, { connection }).addBulk(Array(CALLS + 2).fill({ name: 'pay', data: {} }));
  const worker = new Worker(KEY, () => charge(), { connection, concurrency: CALLS || 1 });
  await worker.waitUntilReady();`;

export const WORK: Readonly<Record<string, Work>> = {
  'node:http': HTTP,
  Express: {
    program: `
      import express from 'express';
      const server = express().get('/pay', async (_, response) => response.send(await charge())).listen(0, ${HOST});
      server.keepAliveTimeout = ${KEEP_ALIVE_MS};
      ${callFor('Express')}
      await once(server, 'listening');
      port = server.address().port;`,
    calls: 3,
    protocol: 'http',
  },
  Fastify: FASTIFY,
  NestJS: {
    program: `
      import { Module } from '@nestjs/common';
      import { NestFactory } from '@nestjs/core';
      import { FastifyAdapter } from '@nestjs/platform-fastify';
      @Module({}) class AppModule {}
      const app = await NestFactory.create(AppModule, new FastifyAdapter(), { logger: ['error'] });
      app.getHttpAdapter().get('/pay', () => charge());
      ${callFor('NestJS')}
      await app.listen(0, ${HOST});
      port = app.getHttpServer().address().port;`,
    calls: 3,
    protocol: 'http',
  },
  Hono: {
    program: `
      import { serve } from '@hono/node-server';
      import { Hono } from 'hono';
      const app = new Hono().get('/pay', async (c) => c.text(await charge(), 200, { Connection: 'keep-alive' }));
      const server = serve({ fetch: app.fetch, port: 0, hostname: ${HOST} });
      server.keepAliveTimeout = ${KEEP_ALIVE_MS};
      ${callFor('Hono')}
      await once(server, 'listening');
      port = server.address().port;`,
    calls: 3,
    protocol: 'http',
  },
  'node:http2': {
    program: `
      import { createServer } from 'node:http2';
      const server = createServer(async (_, response) => response.end(await charge()));
      const sessions = new Set();
      server.on('session', (session) => sessions.add(session.on('close', () => sessions.delete(session))));
      ${callFor('node:http2')}
      await once(server.listen(0, ${HOST}), 'listening');
      port = server.address().port;`,
    calls: 3,
    protocol: 'http2',
  },
  BullMQ: { program: `${QUEUE_WORKER} ${callFor('BullMQ')}`, calls: 3 },
  // Ticks before the signal do nothing, so that none is in flight at the signal.
  oncePer: {
    program: `
      const tick = () => oncePer(lock.mutex(KEY), 600_000, () => (console.log('called'), work())).catch(console.error);
      const timer = setInterval(() => stopping.aborted && console.log('error: a tick after the signal'), 10);
      const stopping = ${callFor('oncePer')}
      if (CALLS > 0) void tick();`,
    calls: 1,
  },
  campaign: {
    program: `
      const lead = () => CALLS > 0 && (console.log('called'), work());
      ${callFor('campaign')}
      ${CAMPAIGN}`,
    calls: 1,
  },
  'node:cluster': {
    program: `
      if (cluster.isPrimary) {
        hasWorkers = true;
        ${callFor('node:cluster')}
        const workers = [cluster.fork(), cluster.fork()];
        [[port]] = await Promise.all(workers.map((worker) => once(worker, 'message')));
        // A worker without a request may have exited by then.
        void finished.then(() => workers.forEach((worker) => worker.send('finish', () => {})));
      } else {
        ${HTTP.program}
      }`,
    calls: 3,
    protocol: 'http',
    processes: 3,
  },
  // This package does not depend on the framework, so `check:pip-services` runs the real one. Like that, the stand-in
  // exits at once on Ctrl+C, closes its components once more at the exit, and waits for no request.
  'Pip.Services': {
    program: `
      ${HTTP_SERVER}
      const components = { lock, endpoint: { getServer: () => ({ server }) } };
      class ProcessContainer {
        _references = { getOneRequired: (descriptor) => components[descriptor.getType()] };
        async open() {}
        async close(context) {
          await lock.close(context);
          server.close();
        }
        run() {
          process.on('SIGINT', () => process.exit(2)).on('exit', () => void this.close(null));
          return this.open(null);
        }
      }
      ${blockWith('docs/pip-services.md', 'shutDownOnSignal(').text}
      await new MyProcess().run();`,
    calls: 3,
    protocol: 'http',
  },
};

const [STREAM_REMEDY] = codeIn(REMEDIES.get('An event stream, or another endless response') ?? '');

/** Services with a client that never disconnects. That client runs in the service's own process. */
export const ENDLESS_WORK: Readonly<Record<string, Work>> = {
  'an event stream': {
    program: `
      import { get } from 'node:http';
      import { addAbortSignal } from 'node:stream';
      ${serverWith(`
        if (request.url === '/pay') return response.end(await charge());
        ${STREAM_REMEDY};
        response.write('data: hello\\n\\n');`)}
      const stopping = ${callFor('node:http')}
      const [stream] = await once(get({ host: ${HOST}, port, path: '/events' }), 'response');
      stream.on('error', () => {}).resume();`,
    calls: 3,
    protocol: 'http',
  },
  'a WebSocket': {
    program: `
      import { WebSocket, WebSocketServer } from 'ws';
      ${FASTIFY.program}
      new WebSocketServer({ server: app.server });
      await once(new WebSocket('ws://' + ${HOST} + ':' + port + '/live').on('error', () => {}), 'open');`,
    calls: 3,
    protocol: 'http',
  },
};
