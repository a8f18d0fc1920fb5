/** A program for each kind of service in docs/shutdown.md. */
import { HOST, KEEP_ALIVE_MS, serverWith, type Work } from '../../features/shutdown/programParts';
import { clusterService, HTTP_SERVER, httpService, leader, periodicJob } from '../../features/shutdown/services';
import { codeIn } from '../../support/pages';
import { blockWith, partBefore } from './fragments';
import { callFor, CAMPAIGN, REMEDIES } from './shutdownPage';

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
  const connection = { host: ${HOST}, port: Number(REDIS_PORT) };
  if (CALLS > 0) await new Queue(KEY, { connection }).addBulk(Array(CALLS + 2).fill({ name: 'pay', data: {} }));
  const worker = new Worker(KEY, () => charge(), { connection, concurrency: CALLS || 1 });
  await worker.waitUntilReady();`;

export const WORK: Readonly<Record<string, Work>> = {
  'node:http': httpService(callFor('node:http')),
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
  oncePer: periodicJob(callFor('oncePer')),
  campaign: leader(callFor('campaign'), CAMPAIGN),
  'node:cluster': clusterService(callFor('node:cluster')),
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
