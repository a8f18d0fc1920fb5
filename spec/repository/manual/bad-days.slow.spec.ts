/**
 * Runs each recipe in a process of its own, with work that throws and work that loses its lock. The process has to stay up, and
 * serve the next call. shutdown.slow.spec.ts has the third kind of bad day, a signal under load.
 */
import { expect } from 'chai';
import { transformSync } from 'esbuild';
import { GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';
import { PATIENT_MS } from '../../support/until';
import { blockWith, completed, partBefore, replaced } from './fragments';
import { pageAt } from '../../support/pages';
import { Programs } from './programs';

const FAILURE = 'the database is gone';

/** Defines `work`, which does what `nextWork` says once, and then succeeds, so that a retry finds a good day. */
const WORK = `
import { Redis as Admin } from 'ioredis';
const admin = new Admin(6381);
let nextWork = 'succeeds';
async function work(result) {
  const kind = nextWork;
  nextWork = 'succeeds';
  if (kind === 'throws') throw new Error('${FAILURE}');
  if (kind === 'finds a busy lock') {
    await admin.set('ledger', 'held', 'PX', 600_000);
    await new RedisLock('redis://127.0.0.1:6381').mutex('ledger', { timeout: 0 }).withLock(() => {});
  }
  if (kind === 'finds no quorum') {
    await admin.hset('accounts', 'not', 'a lock');
    await new RedisLock('redis://127.0.0.1:6381').mutex('accounts', { timeout: 0 }).withLock(() => {});
  }
  if (kind === 'loses') for (const key of await admin.keys('*')) if (!key.startsWith('bull:')) await admin.del(key);
  return result;
}`;

/** Makes one call for each kind of work, and prints its outcome. */
const callsWith = (kinds: readonly string[]): string => `
for (const [id, kind] of ${JSON.stringify(kinds)}.entries()) {
  nextWork = kind;
  console.log('outcome:', await call(String(id)).catch((error) => error.code ?? error.message));
}
process.exit();`;

/** Makes a call after each bad one, which would fail if the process had crashed or the lock had stayed taken. */
const CALLS = callsWith(['throws', 'succeeds', 'loses', 'succeeds']);

interface Recipe {
  /** The recipe without its demonstration, and with `work` in the place of its own work. */
  readonly source: () => string;
  /** Code that defines `call(id)`, which uses the recipe once. */
  readonly caller: string;
  /** The outcome of a call whose work succeeds, throws, and loses its lock. */
  readonly outcomes: readonly [string, string, string];
  /** Whether the recipe handles the errors itself, and so has to log them. */
  readonly logs?: boolean;
}

const example = (name: string): string => pageAt(`examples/${name}`).text;
const recipe = (name: string, demonstration = '// This example'): string =>
  partBefore(example(`recipes/${name}.mts`), demonstration);
const fragment = (file: string, text: string): string => completed(blockWith(file, text)).text;
const fastifyService = (): string => partBefore(fragment('docs/recipes.md', 'fastify'), '// A real service');

const QUEUE_A_PAYMENT = `
  const events = new QueueEvents('payments', { connection });
  const payment = async (id) => (await queue.add('pay', { id, account: 'ann', amount: 1 })).waitUntilFinished(events);`;

const RECIPES: Readonly<Record<string, Recipe>> = {
  'the Fastify service': {
    source: () => replaced(fastifyService(), "sleep(500, 'rebuilt')", "work('rebuilt')"),
    caller: "const call = async () => (await app.inject({ method: 'POST', url: '/rebuild' })).statusCode;",
    outcomes: ['200', '500', '500'],
    logs: true,
  },
  'client-disconnects.mts': {
    source: () => replaced(recipe('client-disconnects'), "=> 'paid'", "=> work('paid')"),
    caller: `
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const call = async () => (await fetch('http://127.0.0.1:' + server.address().port)).status;`,
    outcomes: ['200', '500', '500'],
    logs: true,
  },
  'the periodic job': {
    source: () =>
      replaced(
        partBefore(fragment('docs/jobs.md', 'setInterval'), 'shutDownOnSignal('),
        "console.log('sent')",
        "work('sent')",
      ),
    caller: "const call = async () => (await admin.del('report redlock:once'), tick());",
    outcomes: ['sent', 'undefined', 'undefined'],
    logs: true,
  },
  'bullmq.mts': {
    source: () => replaced(recipe('bullmq'), '() => pay(data)', '() => pay(data).then(work)'),
    caller: `${QUEUE_A_PAYMENT}
      const call = async (id) => (await payment(id), balances.ann === Number(id) + 1 ? 'booked once' : balances.ann);`,
    outcomes: ['booked once', 'booked once', 'booked once'],
  },
  'nestjs.mts': {
    source: () => replaced(recipe('nestjs'), '() => pay(data)', '() => pay(data).then(work)'),
    caller: `${QUEUE_A_PAYMENT} const call = payment;`,
    outcomes: ['paid ann', 'paid ann', 'paid ann'],
  },
  'decorator.mts': {
    source: () => replaced(recipe('decorator', 'await Promise.all'), 'sleep(10)', 'work()'),
    caller: "const call = () => accounts.deposit('ann', 1).then(() => 'deposited');",
    outcomes: ['deposited', FAILURE, 'LOCK_LOST'],
  },
  'nestjs-decorator.mts': {
    source: () => replaced(recipe('nestjs-decorator', 'console.log'), '`refunded ${id}`', 'work(`refunded ${id}`)'),
    caller: "const call = () => refunds.refund('17');",
    outcomes: ['refunded 17', FAILURE, 'LOCK_LOST'],
  },
  'cache.mts': {
    source: () => replaced(recipe('cache', 'async function serveThree'), 'sleep(500, `price of ${id}`)', "work('42')"),
    caller: 'const call = cacheOf(new Redis(6381));',
    outcomes: ['42', FAILURE, '42'],
  },
  'cache-invalidation.mts': {
    source: () => recipe('cache-invalidation', 'let row'),
    caller: "const call = (id) => price(id, () => work('42'));",
    outcomes: ['42', FAILURE, '42'],
  },
  'stale-cache.mts': {
    source: () => replaced(recipe('stale-cache', "await redis.set('prices/17'"), '((queries += 1), 43)', 'work(43)'),
    // The second result is that of the refresh, which the request has started without awaiting it.
    caller: `
      async function call(id) {
        await redis.set('prices/' + id, JSON.stringify({ price: 42, freshUntil: 0 }));
        const stale = await price(id);
        return stale + ' ' + (await refresh('prices/' + id).then((entry) => entry.price, () => 'failed'));
      }`,
    outcomes: ['42 43', '42 failed', '42 43'],
    logs: true,
  },
  'weighted-permits.mts': {
    // The permits notice their loss at the next renewal, so the TTL is shortened.
    source: () => replaced(recipe('weighted-permits'), "6381'", '$&, { ttl: 12_000 }'),
    caller: `
      const job = async (signal) => {
        const isLost = nextWork === 'loses';
        await work();
        if (isLost) await sleep(60_000, null, { signal }).catch(() => signal.throwIfAborted());
        return 'done';
      };
      const call = () => withCores(4, job);`,
    outcomes: ['done', FAILURE, 'LOCK_LOST'],
  },
  'hand-over.mts': {
    source: () => {
      const text = replaced(example('recipes/hand-over.mts'), /console\.log.*/, 'await work();');
      return `${replaced(text, 'const sender', 'async function handOver() { $&')} }`;
    },
    caller: "const call = () => handOver().then(() => 'done');",
    outcomes: ['done', FAILURE, 'done'],
  },
  'lambda.mjs': {
    source: () => replaced(example('platforms/lambda.mjs'), '`charged ${orderId}`', 'work()'),
    caller: `
      const context = { getRemainingTimeInMillis: () => 60_000 };
      const call = async () => (await handler({ orderId: 17 }, context)).statusCode;`,
    outcomes: ['200', FAILURE, 'LOCK_LOST'],
  },
  'nextjs.mjs': {
    source: () => replaced(example('platforms/nextjs.mjs'), '({ rebuilt: true })', 'work({})'),
    caller: 'const call = async () => (await POST()).status;',
    outcomes: ['200', FAILURE, 'LOCK_LOST'],
  },
};

describe('On a bad day,', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  let programs: Programs;

  before(() => {
    programs = new Programs();
  });
  after(() => programs.remove());

  /** Runs a program on the test server, and returns the outcomes that it prints, and everything else as its log. */
  async function run(...parts: readonly string[]): Promise<{ readonly outcomes: string[]; readonly log: string }> {
    const text = parts
      .join('\n')
      .replaceAll('process.env.REDIS_URL', 'undefined')
      .replace(/\b6381\b/g, String(masters[0]?.port))
      .replace(/(new (?:RedisLock|Locks)\([^,()]+)\)/g, `$1, ${JSON.stringify(GENEROUS_TIMEOUTS)})`);
    const block = { file: 'bad-day.md', language: 'ts', line: 1, text };
    programs.build([block]);
    const { output, errors } = await programs.run(block, PATIENT_MS);
    const outcomes = output.flatMap((line) => /^outcome: (.*)/.exec(line)?.[1] ?? []);
    return { outcomes, log: [...output.filter((line) => !line.startsWith('outcome: ')), errors].join('\n') };
  }

  for (const [name, { source, caller, outcomes, logs = false }] of Object.entries(RECIPES)) {
    it(`${name} survives work that throws, and work that loses its lock`, async () => {
      const [success, failure, loss] = outcomes;
      const seen = await run(WORK, source(), caller, CALLS);

      expect(seen.outcomes, seen.log).to.deep.equal([failure, success, loss, success]);
      if (logs) expect(seen.log).to.include(FAILURE);
    });
  }

  for (const [name, expected] of [
    ['the Fastify service', ['500', '500']],
    ['client-disconnects.mts', ['500', '500']],
    ['lambda.mjs', ['LOCK_TIMEOUT', 'NO_QUORUM']],
    ['nextjs.mjs', ['LOCK_TIMEOUT', 'NO_QUORUM']],
  ] as const) {
    it(`${name} does not invite a retry if a lock inside its work fails`, async () => {
      const { source, caller } = RECIPES[name] ?? expect.fail(`${name} is not a recipe`);
      const seen = await run(WORK, source(), caller, callsWith(['finds a busy lock', 'finds no quorum']));

      expect(seen.outcomes, seen.log).to.deep.equal(expected);
    });
  }

  for (const name of ['bullmq.mts', 'nestjs.mts']) {
    it(`${name} counts an attempt if a lock inside its work is busy`, async () => {
      const { source } = RECIPES[name] ?? expect.fail(`${name} is not a recipe`);
      const caller = `${QUEUE_A_PAYMENT}
        const call = async (id) => (await payment(id), (await queue.getCompleted(0, 0))[0].attemptsMade);`;
      const seen = await run(WORK, source(), caller, callsWith(['finds a busy lock']));

      expect(seen.outcomes, seen.log).to.deep.equal(['2']);
    });
  }

  it('the Fastify service responds to a malformed body with 400', async () => {
    const request = { method: 'POST', url: '/rebuild', headers: { 'content-type': 'application/json' }, payload: '{' };
    const call = `console.log('outcome:', (await app.inject(${JSON.stringify(request)})).statusCode); process.exit();`;

    expect((await run(fastifyService(), call)).outcomes).to.deep.equal(['400']);
  });

  it("nestjs-decorator.mts keeps Nest's guards, routes and schedules, above them and below them", async () => {
    const application = `
      import { Controller, Injectable, Module, Post, UseGuards } from '@nestjs/common';
      import { NestFactory } from '@nestjs/core';
      import { FastifyAdapter } from '@nestjs/platform-fastify';
      import { Cron, ScheduleModule } from '@nestjs/schedule';
      const lock = new RedisLock('redis://127.0.0.1:6381');
      const isHeld = async (key) => String((await lock.inspect(key)).isHeld);
      const nobody = { canActivate: () => false };
      let onReport;
      const reported = new Promise((resolve) => (onReport = resolve));

      @Controller() class Refunds {
        lock = lock;
        @Post('above') @Locked(() => 'a') @UseGuards(nobody) async above() {}
        @Post('below') @UseGuards(nobody) @Locked(() => 'b') async below() {}
        @Locked(() => 'c') @Post('open') async open() { return isHeld('c'); }
      }
      @Injectable() class Reports {
        lock = lock;
        @Locked(() => 'd', { timeout: Infinity }) @Cron('* * * * * *') async report() { onReport(await isHeld('d')); }
      }
      @Module({ imports: [ScheduleModule.forRoot()], controllers: [Refunds], providers: [Reports] }) class AppModule {}

      const app = await (await NestFactory.create(AppModule, new FastifyAdapter(), { logger: ['error'] })).init();
      const post = (url) => app.inject({ method: 'POST', url });
      for (const url of ['/above', '/below']) console.log('outcome:', (await post(url)).statusCode);
      console.log('outcome:', (await post('/open')).body);
      console.log('outcome:', await reported);
      process.exit();`;
    const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
    const { code } = transformSync(recipe('nestjs-decorator') + application, { loader: 'ts', tsconfigRaw });

    expect((await run(code)).outcomes).to.deep.equal(['403', '403', 'true', 'true']);
  });
});
