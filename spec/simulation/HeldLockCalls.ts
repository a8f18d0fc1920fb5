import { Redis } from 'ioredis';
import { closeSharedLocks } from '../../lib/compat/sharedLocks';
import Redlock, { ExecutionError, Lock } from '../../lib/redlock';
import { sleep } from '../support/sleep';
import { type Client, NODE_TIMEOUT_MS } from './Client';
import type { ForcedRelease, HeldLockCall, SharedLock } from './schedule/heldLocks';
import { GUARD_MS } from './schedule/Schedule';
import { secretOf } from './server/secretOf';
import type { SimulatedSystem } from './SimulatedSystem';

/** Runs and checks the calls with which one process acts on the lock of another. */
export class HeldLockCalls {
  constructor(private readonly system: SimulatedSystem) {}

  run(step: HeldLockCall): void {
    const client = this.#clientAt(step.client);
    this.system.environment.runIn(client.process, () => {
      if (step.kind === 'force-release') this.#forceRelease(client, step);
      else this.#share(client, step);
    });
  }

  /** After a forced release no renewal may succeed, so each lease on the key must have ended one TTL later. */
  #forceRelease(operator: Client, { key }: ForcedRelease): void {
    const { environment, checker, clients } = this.system;
    const { conditions, violations } = checker;
    conditions.isFaultFree = false;
    conditions.mayHaveTwoHolders = true;
    const targets = clients.flatMap(({ leases }) => leases).filter(({ requestedKeys }) => requestedKeys.includes(key));
    operator.call({ name: `force the release of ${key}`, maxMs: 6 * NODE_TIMEOUT_MS }, async () => {
      await operator.lock.forceRelease(key);
      for (const { client, lease, ttlMs } of targets) {
        environment.schedule(environment.nowMs + ttlMs, () => {
          if (!environment.readIn(client.process, () => lease.isValid())) return;
          violations.add('revived', `${client.name} still holds ${key} ${ttlMs} ms after a forced release`);
        });
      }
    });
  }

  /** Acquires and extends a lock of the `Redlock` class, passes its value on, and keeps running until it would expire. */
  #share(first: Client, { to, ttlMs }: SharedLock): void {
    const second = this.#clientAt(to);
    this.#withRedlock(first, async (redlock) => {
      const acquired = await redlock.acquire([SHARED_KEY], ttlMs);
      await sleep(EXTEND_AFTER_MS);
      const lock = await acquired.extend(ttlMs).catch((error: unknown) => this.#tolerate(error) ?? acquired);
      this.system.environment.runIn(second.process, () => this.#continue(second, lock, 2 * ttlMs));
      await sleep(2 * ttlMs);
    });
  }

  /** Extends a lock by its value. Nobody else releases it, so a quorum must hold it until its new expiration. */
  #continue(client: Client, { resources, value, expiration }: Lock, ttlMs: number): void {
    this.#withRedlock(client, async (redlock) => {
      const lock = await new Lock(redlock, resources, value, [], expiration).extend(ttlMs);
      await sleep(lock.expiration - Date.now() - CHECK_MARGIN_MS);
      if (Date.now() < lock.expiration && !client.masters.isHeld(resources, secretOf(value))) {
        const message = `${client.name} has extended a lock by its value, but too few masters hold it`;
        this.system.checker.violations.add('no quorum', message);
      }
      await lock.release();
    });
  }

  #withRedlock(client: Client, work: (redlock: Redlock) => Promise<void>): void {
    const connections = this.system.mainMembership.map(
      (number) => new Redis({ host: `m${number}`, lazyConnect: true }),
    );
    const redlock = new Redlock(connections, { options: { restart_guard: GUARD_MS, logger: { warn() {} } } });
    client.call({ name: 'share a lock by its value', maxMs: MAX_SHARING_MS }, async () => {
      await work(redlock).catch((error: unknown) => this.#tolerate(error));
      await closeSharedLocks(redlock.clients);
    });
  }

  /** A call of the `Redlock` class may run out of retries, but only after a fault. */
  #tolerate(error: unknown): null {
    if (error instanceof ExecutionError && !this.system.checker.conditions.isFaultFree) return null;
    throw error;
  }

  #clientAt(index: number): Client {
    return this.system.clients[index % this.system.clients.length] as Client;
  }
}

const SHARED_KEY = 'd';

/** Leaves a schedule time to start a fault between the acquire and the extension. */
const EXTEND_AFTER_MS = 800;

/** How long before its expiration a shared lock is checked. */
const CHECK_MARGIN_MS = 100;

/** Enough for all calls on a shared lock to use up their retries. */
const MAX_SHARING_MS = 40_000;
