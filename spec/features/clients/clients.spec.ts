import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { RedisLock } from '../../../lib';
import { RedisServer } from '../../support/RedisServer';
import { AwakeClock } from '../../support/AwakeClock';
import { bundle } from '../../support/typescript';
import { until } from '../../support/until';
import { collectWarnings, GENEROUS_TIMEOUTS } from '../../support/locks';

const PASSWORD = 'first';
/** How long the process may take to exit. Any timer that the lock left running would take longer. */
const SLACK_MS = 1000;

describe('A lock that is configured from injected clients', () => {
  let servers: readonly RedisServer[] = [];
  const cleanups: (() => unknown)[] = [];

  before(async () => {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start({ args: ['--requirepass', PASSWORD] })));
  });
  afterEach(async () => {
    for (const close of cleanups.splice(0).reverse()) await close();
    await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  const ioredis = (options: object = {}): Redis[] =>
    servers.map(({ host, port }) => {
      const client = new Redis({ host, port, password: PASSWORD, ...options });
      cleanups.push(() => client.disconnect());
      return client;
    });
  const lockFrom = (clients: ConstructorParameters<typeof RedisLock>[0]): RedisLock => {
    const lock = new RedisLock(clients, GENEROUS_TIMEOUTS);
    cleanups.push(() => lock.close(null));
    return lock;
  };

  it('uses the key prefix and database of ioredis clients', async () => {
    const clients = ioredis({ keyPrefix: 'shop:', db: 3 });
    const lease = await lockFrom(clients).mutex('orders/17').acquire();
    await until(
      async () => !(await Promise.all(clients.map((client) => client.exists('orders/17')))).includes(0),
      'every master has the key',
    );
    await lease.release();
    await until(
      async () => !(await Promise.all(clients.map((client) => client.exists('orders/17')))).includes(1),
      'no master has the key',
    );
  });

  it('uses the database of redis clients, even if they connect later', async () => {
    const clients = servers.map(({ port }) => createClient({ url: `redis://:${PASSWORD}@127.0.0.1:${port}/2` }));
    const lock = lockFrom(clients);
    const lease = await lock.mutex('orders/17').acquire();
    await Promise.all(clients.map((client) => client.connect()));
    cleanups.push(() => Promise.all(clients.map((client) => client.close())));
    await until(
      async () => !(await Promise.all(clients.map((client) => client.exists('orders/17')))).includes(0),
      'every master has the key',
    );
    await lease.release();
    await lock.close(null);

    expect(clients.map(({ isReady }) => isReady)).to.deep.equal([true, true, true]);
  });

  it('is not delayed by a blocking command on the client', async () => {
    const [client, ...others] = ioredis();
    const popped = client?.blpop('jobs', 0);
    const lease = await lockFrom([client as Redis, ...others])
      .mutex('orders/17')
      .acquire();
    await lease.release();
    // The BLPOP is still blocked, because nobody has pushed a job yet.
    await others[0]?.ping();
    await servers[0]?.command('RPUSH', 'jobs', 'one');

    expect(await popped).to.deep.equal(['jobs', 'one']);
  });

  it("reconnects with the client's current password", async () => {
    const clients = ioredis();
    const lock = lockFrom(clients);
    await (await lock.mutex('orders/17').acquire()).release();
    for (const [index, server] of servers.entries()) {
      await server.command('CONFIG', 'SET', 'requirepass', 'second');
      Object.assign(clients[index]?.options ?? {}, { password: 'second' });
    }
    await Promise.all(clients.map((client) => client.auth('second')));
    try {
      await Promise.all(clients.map((client) => client.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes')));
      expect(await lock.mutex('orders/18').tryAcquire()).not.to.equal(null);
    } finally {
      await Promise.all(clients.map((client) => client.config('SET', 'requirepass', PASSWORD)));
    }
  });

  it('warns once if the application creates an instance for each request', async () => {
    const warnings: string[] = [];
    const [client] = ioredis();
    for (let request = 1; request <= 11; request += 1) {
      // Closed instances do not count towards the warning.
      const closed = lockFrom(client);
      await closed.open(null);
      await closed.close(null);
      const lock = lockFrom(client);
      lock.setReferences(collectWarnings(warnings));
      await lock.open(null);
      expect(warnings.length, `request ${request}`).to.equal(request < 10 ? 0 : 1);
    }
    expect(warnings[0]).to.match(/\b10 RedisLock .* client/);
  });

  it('warns once if the application creates an instance from the same URI for each request', async () => {
    const warnings: string[] = [];
    const open = async (uri = ''): Promise<RedisLock> => {
      const lock = lockFrom(uri);
      lock.setReferences(collectWarnings(warnings));
      await lock.open();
      return lock;
    };
    for (let request = 1; request <= 11; request += 1) {
      // Neither closed instances nor those for other masters count towards the warning.
      if (request < 10) await open(servers[1]?.uri);
      await open(servers[0]?.uri);
      await (await open(servers[2]?.uri)).close();
      expect(warnings.length, `request ${request}`).to.equal(request < 10 ? 0 : 1);
    }
  });

  const FIXTURE = join(__dirname, 'endsWithClient.ts');
  const timeToExit = async (child: ChildProcess, clock: AwakeClock): Promise<number> => {
    let closedMs = Infinity;
    child.stdout?.on('data', (text: Buffer) => {
      if (text.toString().includes('closed')) closedMs = clock.ms;
    });
    await once(child, 'close');
    return clock.ms - closedMs;
  };
  for (const state of ['unused', 'released', 'held', 'disconnected', 'on the second address of a name']) {
    it(`lets the process exit after the clients are closed, while the lock is ${state}`, async () => {
      const masters = await Promise.all([0, 1, 2].map(() => RedisServer.start()));
      const ports = masters.map(({ port }) => String(port));
      const child = spawn(process.execPath, [bundle(FIXTURE), state, ...ports], {
        stdio: ['ignore', 'pipe', 'ignore'],
        timeout: 30_000,
      });
      const clock = new AwakeClock();
      try {
        if (state === 'disconnected') child.stdout.once('data', () => void masters[0]?.kill());
        // An ioredis client whose server is dead keeps its own timer running for 2 s.
        expect(await timeToExit(child, clock)).to.be.below(SLACK_MS + (state === 'disconnected' ? 2_000 : 0));
        expect(child.exitCode).to.equal(0);
      } finally {
        child.kill('SIGKILL');
        clock.stop();
        await Promise.all(masters.map((master) => master.stop()));
      }
    });
  }
});
