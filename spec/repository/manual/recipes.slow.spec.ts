import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import { setForeignLock } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { pageAt, ROOT } from '../../support/pages';

/**
 * Stands in for the platform. For each message, it calls a function of the bundle and replies with the result. With
 * `reload`, it first evaluates the whole bundle again, including the library.
 */
const HOST = `
const warnings = [];
process.on('warning', ({ message }) => warnings.push(message));
process.on('message', async ({ reload, orderId }) => {
  if (reload) delete require.cache[require.resolve('./bundle.cjs')];
  const { handler, POST } = require('./bundle.cjs');
  const response = handler ? handler({ orderId }, { getRemainingTimeInMillis: () => 30_000 }) : POST();
  const { statusCode, status = statusCode } = await response.catch((error) => ({ status: error.message }));
  process.send({ status, warnings });
});`;

describe('The recipe', () => {
  let server: RedisServer;
  let folder: string;
  let child: ChildProcess;

  beforeEach(async () => {
    server = await RedisServer.start();
    folder = mkdtempSync(join(tmpdir(), 'recipes-'));
  });
  afterEach(async () => {
    child.kill('SIGKILL');
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Bundles `entry`, and starts a process for it. */
  function start(entry: string): void {
    const files = { 'entry.mjs': entry, 'host.cjs': HOST };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    buildSync({
      entryPoints: [join(folder, 'entry.mjs')],
      outfile: join(folder, 'bundle.cjs'),
      alias: { 'pip-services4-redlock-node': join(ROOT, 'lib', 'index.ts') },
      bundle: true,
      platform: 'node',
      target: 'node26',
    });
    child = fork(join(folder, 'host.cjs'), { execArgv: ['--no-warnings'], env: { REDIS_URL: server.uri } });
  }

  async function request(message: object): Promise<{ readonly status: number; readonly warnings: string[] }> {
    child.send(message);
    const [reply] = (await once(child, 'message')) as [never];
    return reply;
  }

  /** The number of connections, without the one that asks. */
  const lockConnections = async (): Promise<number> =>
    String(await server.command('CLIENT', 'LIST')).match(/cmd=(?!client\b)/g)?.length ?? 0;

  describe('for a serverless function', () => {
    beforeEach(() => start(pageAt('examples/platforms/lambda.mjs').text));

    it('shares one connection between invocations, and holds no lock after one', async () => {
      for (const orderId of [1, 2, 1]) {
        expect(await request({ orderId })).to.include({ status: 200 });
        expect(await server.command('KEYS', 'orders/*')).to.deep.equal([]);
      }
      expect(await lockConnections()).to.equal(1);
    });

    it('works after a freeze during which the server closed the connection', async () => {
      await request({ orderId: 1 });
      child.kill('SIGSTOP');
      await server.command('CLIENT', 'KILL', 'TYPE', 'normal');
      await sleep(1_000);
      const reply = request({ orderId: 1 });
      child.kill('SIGCONT');
      expect(await reply).to.include({ status: 200 });
    });

    it('responds with 409 if the lock is busy, and with 503 if Redis is down', async () => {
      await setForeignLock(server, 'orders/1');
      expect(await request({ orderId: 1 })).to.include({ status: 409 });
      await server.kill();
      expect(await request({ orderId: 2 })).to.include({ status: 503 });
    });
  });

  describe('for Next.js', () => {
    const RELOADS = 12;
    const route = pageAt('examples/platforms/nextjs.mjs').text;

    it('keeps one connection across hot reloads, and still recognizes a busy lock', async () => {
      start(route);
      for (let count = 0; count < RELOADS; count += 1)
        expect(await request({ reload: true })).to.deep.equal({ status: 200, warnings: [] });
      expect(await lockConnections()).to.equal(1);
      await setForeignLock(server, 'rebuild');
      expect(await request({ reload: true })).to.include({ status: 409 });
    });

    it('gets one warning about its connections if globalThis is left out', async () => {
      start(route.replace('??=', '='));
      for (let count = 1; count <= RELOADS; count += 1) {
        const { warnings } = await request({ reload: true });
        expect(warnings.filter((text) => text.includes('globalThis'))).to.have.lengthOf(count < 10 ? 0 : 1);
      }
      expect(await lockConnections()).to.equal(RELOADS);
    });
  });
});
