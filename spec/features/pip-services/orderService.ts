/** A service that uses the lock as the documented example does. The arguments are the URIs of the masters. */
import { ConfigParams, RedisLock } from '../../../lib';
import { gate } from '../../support/gate';

export type Command = { readonly do: 'charge' | 'finish'; readonly traceId: string } | { readonly do: 'close' };

/** A request is `working` once it has the lock. Its `result` is "charged", or else the code of its error. */
export type Report =
  | { readonly kind: 'opened' | 'closed' }
  | { readonly kind: 'working'; readonly traceId: string }
  | { readonly kind: 'answered'; readonly traceId: string; readonly result: string };

const TTL_MS = 60_000;
const TIMEOUT_MS = 60_000;

const lock = new RedisLock();
lock.configure(
  ConfigParams.fromValue({ connections: process.argv.slice(2), options: { retries: 3, retry_timeout: 100 } }),
);

const finishers = new Map<string, () => void>();
const report = (message: Report): void => void process.send?.(message);

async function charge(traceId: string): Promise<string> {
  await lock.acquireLock(traceId, 'orders/17', TTL_MS, TIMEOUT_MS);
  try {
    const { passed, open } = gate();
    finishers.set(traceId, open);
    report({ kind: 'working', traceId });
    await passed;
    return 'charged';
  } finally {
    await lock.releaseLock(traceId, 'orders/17');
  }
}

async function run(command: Command): Promise<void> {
  if (command.do === 'close') return lock.close('shutdown').then(() => report({ kind: 'closed' }));
  const { traceId } = command;
  if (command.do === 'finish') return finishers.get(traceId)?.();
  const result = await charge(traceId).catch(({ code }: { readonly code?: unknown }) => String(code));
  report({ kind: 'answered', traceId, result });
}

/** On a busy machine, the default `connect_timeout` can pass. A supervisor would start the service again. */
async function start(): Promise<void> {
  while (!lock.isOpen()) {
    await lock.open('start').catch((error: { readonly code?: unknown }) => {
      if (error.code !== 'NO_QUORUM') throw error;
    });
  }
  report({ kind: 'opened' });
}

process.on('message', (command: Command) => void run(command));
process.on('disconnect', () => process.exit());
void start();
