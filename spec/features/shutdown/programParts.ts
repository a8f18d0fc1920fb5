/** The parts of the programs that the specs of `shutDownOnSignal` run, here and in the manual's specs. */
import { GENEROUS_TIMEOUTS } from '../../support/locks';

/** Fastify's default. A service that waits for its keep-alive connections exits only after this time. */
export const KEEP_ALIVE_MS = 72_000;

/** The TTL is longer than any test, so that an expiry cannot pass for a release. */
export const LOCK_OPTIONS = JSON.stringify({ ...GENEROUS_TIMEOUTS, ttl: 600_000, restart_guard: 600_000 });

/**
 * Defines an open `lock`, and these functions:
 *
 * - `work` ignores its signal, and lasts until the process gets input. It then prints whether the lock is still held.
 * - `charge` queues for the lock `KEY` to do that work. With `FIRST_SIZE`, its first call instead returns a text of that
 *   length at once, so that a response can end before the signal while other work still runs.
 */
export const PRELUDE = `
  import cluster from 'node:cluster';
  import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { campaign, Descriptor, isLockError, oncePer, RedisLock, shutDownOnSignal } from 'pip-services4-redlock-node';
  const { KEY, REDIS_PORT, NODE_TIMEOUT, RESULT_SIZE = 4 } = process.env;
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
  const earlyResults = process.env.FIRST_SIZE ? ['x'.repeat(process.env.FIRST_SIZE)] : [];
  async function charge() {
    if (earlyResults.length > 0) return earlyResults.pop();
    console.log('called');
    return lock.mutex(KEY, { timeout: Infinity }).withLock(work).catch(String);
  }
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

export const HOST = "'127.0.0.1'";

/** Defines a listening `server`, which calls the handler with each `response`. */
export const serverWith = (handler: string): string => `
  const { createServer } = await import('node:http');
  const server = createServer({ keepAliveTimeout: ${KEEP_ALIVE_MS} }, async (request, response) => { ${handler} });
  await once(server.listen(0, ${HOST}), 'listening');
  port = server.address().port;`;
