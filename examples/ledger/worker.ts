/** A worker process of the demo. It appends its lines to the ledger, holding the lock for each one. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { nowMs } from '../../spec/chaos/clock';
import { ConfigParams, RedisLock } from '../../lib';
import { append } from './ledger';
import { TTL_MS } from './lockFile';
import type { WorkerMessage } from './messages';

/** Every worker locks the same key. */
const KEY = 'ledger';
/** Much longer than the TTL, because many other workers may get the lock first. */
const TIMEOUT_MS = 30_000;

async function work(): Promise<void> {
  const { name = '', ledger = '', lines = '', config } = readArguments();
  const lock = config === undefined ? null : await openLock(name, config);
  await send({ kind: 'ready' });
  await once(process, 'message');
  for (let line = 1; line <= Number(lines); line++) {
    if (lock === null) {
      const fromMs = nowMs();
      await append(ledger, name, line);
      await send({ kind: 'appended', waitMs: null, fromMs, toMs: nowMs(), isReleased: true });
      continue;
    }
    const requestedMs = nowMs();
    // An append on a busy disk can take longer than the TTL. `withLock` renews the lock, and throws if it is lost all the same.
    const mutex = lock.mutex(KEY, { ttl: TTL_MS, timeout: TIMEOUT_MS, context: name });
    const { lease, fromMs, toMs } = await mutex.withLock(async (lease) => {
      const fromMs = nowMs();
      await append(ledger, name, line);
      return { lease, fromMs, toMs: nowMs() };
    });
    // `withLock` has released the lease, so this call only reads the outcome for the report.
    const isReleased = (await lease.release()).kind !== 'unconfirmed';
    await send({ kind: 'appended', waitMs: fromMs - requestedMs, fromMs, toMs, isReleased });
  }
  await send({ kind: 'done', masters: lock?.getStatus().masters ?? [] });
  await lock?.close(name);
}

/** @param name the trace id */
async function openLock(name: string, config: string): Promise<RedisLock> {
  const lock = new RedisLock();
  lock.configure(ConfigParams.fromValue(JSON.parse(readFileSync(config, 'utf8'))));
  await lock.open(name);
  return lock;
}

function readArguments() {
  const { values } = parseArgs({
    options: {
      name: { type: 'string' },
      ledger: { type: 'string' },
      lines: { type: 'string' },
      config: { type: 'string' },
    },
  });
  return values;
}

function send(message: WorkerMessage): Promise<void> {
  return new Promise((resolve, reject) => {
    process.send?.(message, (error: Error | null) => (error ? reject(error) : resolve()));
  });
}

// Exit if the demo does.
const exitWithDemo = (): void => process.exit(1);
process.once('disconnect', exitWithDemo);

work()
  .catch(async (error: unknown) => {
    const { code, message } = error as { readonly code?: string; readonly message: string };
    await send({ kind: 'failed', reason: code === undefined ? message : `${code}: ${message}` });
    // The RedisLock may still be open, and would keep the process alive.
    process.exit(1);
  })
  // Without a listener, the IPC channel no longer keeps the process alive, so the worker exits by itself.
  .finally(() => process.off('disconnect', exitWithDemo));
