import { MemoryServer } from '../../lib/memory/MemoryServer';
import { ACQUIRE_MUTEX } from '../../lib/protocol/lockKinds';
import { READ_KEY } from '../../lib/protocol/readKey';
import { DELETE_ORPHAN } from '../../lib/protocol/release';
import type { Master } from './Master';

let lastName = 0;

/** A `memory://name` master, which lets specs for real masters run in memory too. It cannot inject faults. */
export class MemoryMaster implements Master {
  readonly host = 'memory';
  readonly port = 0;
  #name = '';

  get uri(): string {
    return `memory://${this.#name}`;
  }

  /** Emulates the few commands with which the specs inspect or change a lock. */
  async command(name: string, key: string, ...args: readonly (string | number)[]): Promise<unknown> {
    // Switching to a new name gives an empty server.
    if (name === 'FLUSHALL') return (this.#name = `spec-${(lastName += 1)}`);
    const server = MemoryServer.named(this.uri);
    if (name === 'ZRANGE')
      return server.queues.waitersOf(key.replace('redlock:waiting:', '')).map(({ waiterId }) => waiterId);
    if (name === 'PUBSUB') return [...server.queues.subscribers.keys()];
    const [, remainingMs, tokens] = server.run(READ_KEY.sha, [key], []) as [string, number, readonly string[]];
    const [, token = null] = tokens;
    switch (name) {
      case 'GET':
        return token;
      case 'PTTL':
        return remainingMs;
      case 'EXISTS':
        return Number(token !== null);
      case 'SET':
        return server.run(ACQUIRE_MUTEX.sha, [key], [args[0] ?? '', args[3] ?? '']);
      case 'DEL':
        return server.run(DELETE_ORPHAN.sha, [key], [token ?? '']);
    }
    throw new Error(`an in-memory master does not support ${name}`);
  }

  async resume(): Promise<void> {}
  async start(): Promise<void> {}
  async stop(): Promise<void> {}
  readonly pause = noFault;
  readonly kill = noFault;
  readonly restart = noFault;
  readonly restartEmpty = noFault;
}

async function noFault(): Promise<never> {
  throw new Error('an in-memory master cannot inject faults');
}
