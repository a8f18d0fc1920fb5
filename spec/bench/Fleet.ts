/**
 * Measures the CPU time that many clients of one library cost each master. One busy client would understate it, because its
 * requests arrive in batches, and most of them skip this library's check of the server's identity.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Master } from '../support/Master';
import type { Competitor } from './messages';
import { type Client, openClient } from './waiting';

const CLIENTS = 50;
const LOCKS_PER_CLIENT = 20;
/** The pause between two requests of a client. It is longer than a check of the server's identity is trusted. */
const PAUSE_MS = 10;
const WAIT_MS = 5000;
const IDLE_MS = 2000;

export class Fleet {
  private constructor(
    readonly name: Competitor,
    private readonly masters: readonly Master[],
    private readonly clients: readonly Client[],
  ) {}

  /** @param masters must serve nobody else, because all of their CPU time is counted */
  static async open(name: Competitor, masters: readonly Master[], version?: string): Promise<Fleet> {
    const open = (): Promise<Client> => openClient(name, masters, version);
    // The first client sets up the new masters, so that the others do not compete to do that.
    return new Fleet(name, masters, [await open(), ...(await Promise.all(Array.from({ length: CLIENTS - 1 }, open)))]);
  }

  /** Microseconds for one acquire and release of a free key. */
  async microsPerLock(): Promise<number> {
    const lockRepeatedly = async (client: Client, index: number): Promise<void> => {
      for (let count = 0; count < LOCKS_PER_CLIENT; count += 1) {
        const release = await acquireFree(client, `bench:fleet:${index}:${count}`);
        await sleep(PAUSE_MS);
        await release();
        await sleep(PAUSE_MS);
      }
    };
    const { cpuMicros } = await this.#costOf(() => Promise.all(this.clients.map(lockRepeatedly)));
    return cpuMicros / (CLIENTS * LOCKS_PER_CLIENT);
  }

  /** Microseconds for each second that one client waits for a held key, beyond what the idle fleet costs. */
  async microsPerSecondOfWaiting(): Promise<number> {
    const key = 'bench:fleet:held';
    const [holder, ...waiters] = this.clients as readonly [Client, ...Client[]];
    let waitedSeconds = 0;
    const wait = async (client: Client): Promise<void> => {
      const startedMs = performance.now();
      if ((await client.acquire(key, WAIT_MS)) !== null) throw new Error(`${key} was granted although it is held`);
      waitedSeconds += (performance.now() - startedMs) / 1000;
    };
    const idle = await this.#costOf(() => sleep(IDLE_MS));
    const release = await acquireFree(holder, key);
    const busy = await this.#costOf(() => Promise.all(waiters.map(wait)));
    await release();
    return (busy.cpuMicros - (idle.cpuMicros * busy.elapsedMs) / idle.elapsedMs) / waitedSeconds;
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }

  async #costOf(work: () => Promise<unknown>): Promise<{ readonly cpuMicros: number; readonly elapsedMs: number }> {
    const [before, startedMs] = [await this.#cpuMicros(), performance.now()];
    await work();
    return { cpuMicros: (await this.#cpuMicros()) - before, elapsedMs: performance.now() - startedMs };
  }

  /** The user and system time that a master has used so far, on average. */
  async #cpuMicros(): Promise<number> {
    const infos = await Promise.all(this.masters.map((master) => master.command('INFO', 'cpu')));
    const fields = [...infos.join('\n').matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm)];
    return (1e6 * fields.reduce((sum, [, seconds]) => sum + Number(seconds), 0)) / this.masters.length;
  }
}

async function acquireFree(client: Client, key: string): Promise<() => Promise<unknown>> {
  const release = await client.acquire(key, WAIT_MS);
  if (release === null) throw new Error(`${key} was not granted`);
  return release;
}
