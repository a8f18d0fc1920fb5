import { Redis } from 'ioredis';
import { heartbeatIntervalMs } from '../../lib/admission/membership';
import { closeSharedLocks } from '../../lib/compat/sharedLocks';
import Redlock, { ExecutionError, Lock } from '../../lib/redlock';
import { sleep } from '../support/sleep';
import type { Client } from './Client';
import { type Ending, type FreedLockProgram, PROGRAM_MS } from './schedule/freedLocks';
import { GUARD_MS } from './schedule/Schedule';
import { secretOf } from './server/secretOf';
import type { SimulatedServer } from './server/SimulatedServer';
import type { SimulatedSystem } from './SimulatedSystem';

interface FreedLock {
  readonly key: string;
  readonly ending: Ending;
  readonly freedMs: number;
}

/**
 * Runs one program of the mix `freed locks`, and checks what its master holds at the end:
 *
 * - The locks that both processes still hold are there, unless they are unrenewed and two others were deleted.
 * - No freed lock is back, except those that docs/guarantees.md names.
 */
export class FreedLockRun {
  readonly #name: string;
  readonly #owner: Client;
  readonly #peer: Client;
  readonly #freed: FreedLock[] = [];
  readonly #startedMs: number;

  constructor(
    private readonly system: SimulatedSystem,
    private readonly program: FreedLockProgram,
  ) {
    const { clients, environment } = system;
    this.#name = `freed-${environment.random.hex(6)}`;
    this.#owner = clients[program.client % clients.length] as Client;
    this.#peer = clients[program.to % clients.length] as Client;
    this.#startedMs = environment.nowMs;
  }

  start(): void {
    const description = { name: 'free locks', maxMs: 2 * PROGRAM_MS };
    this.system.environment.runIn(this.#owner.process, () => this.#owner.call(description, () => this.#run()));
  }

  get #server(): SimulatedServer {
    return this.system.voterOf(0).server;
  }

  async #run(): Promise<void> {
    const owner = newRedlock();
    const peer = await this.#inPeer(() => Promise.resolve(newRedlock()));
    const held = [`${this.#name} owner`, `${this.#name} peer`, `${this.#name} renewed`] as const;
    const judged = sleep(PROGRAM_MS).then(() => this.#judge(...held));
    await Promise.all([
      this.#acquire(owner, held[0], TTL_MS),
      this.#inPeer(() => this.#acquire(peer, held[1], TTL_MS)),
      owner.using([held[2]], TTL_MS, () => judged),
      ...this.program.endings.map((ending, index) => this.#useLock(`${this.#name} ${index}`, ending, owner, peer)),
    ]);
    await closeSharedLocks(owner.clients);
    await this.#inPeer(() => closeSharedLocks(peer.clients));
  }

  async #acquire(redlock: Redlock, key: string, ttlMs: number): Promise<Lock> {
    const lock = await redlock.acquire([key], ttlMs);
    // Such a lock may be left to expire, or be brought back within the documented limits.
    this.system.checker.remainingLocks.onHandedOver(secretOf(lock.value));
    return lock;
  }

  async #useLock(key: string, ending: Ending, owner: Redlock, peer: Redlock): Promise<void> {
    const { environment } = this.system;
    const pause = (): Promise<void> => sleep(environment.random.between(0, this.program.spreadMs));
    await pause();
    try {
      const lock = await this.#acquire(owner, key, ending === 'expire' ? SHORT_TTL_MS : TTL_MS);
      await pause();
      await this.#end(ending, lock, new Lock(peer, [key], lock.value, [], Infinity));
      this.#freed.push({ key, ending, freedMs: environment.nowMs });
    } catch (error) {
      // A call can fail in an outage, or because the process has stopped restoring its lock.
      const isExpected = error instanceof ExecutionError || (error as { code?: unknown }).code === 'NO_QUORUM';
      if (!isExpected || this.system.checker.conditions.isFaultFree) throw error;
    }
  }

  async #end(ending: Ending, lock: Lock, byValue: Lock): Promise<unknown> {
    const [key = ''] = lock.resources;
    const extendAndRelease = (ttlMs: number): Promise<unknown> =>
      this.#inPeer(async () => (await byValue.extend(ttlMs)).release());
    switch (ending) {
      case 'release':
        return lock.release();
      case 'expire':
        return sleep(SHORT_TTL_MS);
      case 'force':
        return this.#inPeer(() => this.#peer.lock.forceRelease(key));
      case 'release by value':
        return this.#inPeer(() => byValue.release());
      case 'extend by value and release':
        return extendAndRelease(TTL_MS);
      case 'extend by value, release in the owner':
        return this.#inPeer(() => byValue.extend(TTL_MS)).then(() => lock.release());
      case 'shorten by value':
        return this.#inPeer(() => byValue.extend(SHORT_TTL_MS));
      case 'shorten by value and release':
        return extendAndRelease(SHORT_TTL_MS);
      case 'DEL':
        while (!this.#server.isUp) await sleep(100);
        this.system.checker.deletions.onDeleted(key);
        return this.#server.keyspace.delete(key);
    }
  }

  #judge(ownerKey: string, peerKey: string, renewedKey: string): void {
    const { violations } = this.system.checker;
    const { keyspace, startedMs: restartedMs, hasLoadedSnapshot: hasKeptData } = this.#server;
    const deletions = this.#freed.filter(({ ending }) => ending === 'DEL');
    for (const key of deletions.length < 2 ? [ownerKey, peerKey, renewedKey] : [peerKey, renewedKey]) {
      if (keyspace.get(key) === null) violations.add('false loss', `${key} is held, but was not written back`);
    }

    if (restartedMs < this.#startedMs) return;
    // A check looks at ten locks, and one check may fail, or come just too early.
    const noticeMs = (Math.ceil((this.program.endings.length + 2) / 10) + 2) * heartbeatIntervalMs(GUARD_MS);
    const isHabitKnown = deletions.filter(({ freedMs }) => freedMs < restartedMs - noticeMs).length >= 2;
    for (const { key, ending } of this.#freed) {
      const mustStayFree = isHabitKnown || !mayComeBack(ending, hasKeptData);
      // An extension by value is in another process, which has seen no deletion.
      const isPeersToRestore = ending === 'shorten by value' || ending === 'extend by value, release in the owner';
      if (mustStayFree && !isPeersToRestore && keyspace.get(key) !== null) {
        violations.add('revived', `${key} is locked again after "${ending}"`);
      }
    }
  }

  /** Runs calls in the second process, and continues in the first. */
  #inPeer<T>(work: () => Promise<T>): Promise<T> {
    const { environment } = this.system;
    return new Promise((resolve) => {
      environment.runIn(this.#peer.process, () => {
        const working = work();
        void Promise.allSettled([working]).then(() => environment.runIn(this.#owner.process, () => resolve(working)));
      });
    });
  }
}

/** Whether a restart may undo this ending as long as the holder has not noticed it. */
function mayComeBack(ending: Ending, hasKeptData: boolean): boolean {
  if (ending === 'release' || ending === 'expire') return false;
  return ending === 'DEL' || !hasKeptData;
}

function newRedlock(): Redlock {
  const client = new Redis({ host: 'm0', lazyConnect: true });
  return new Redlock([client], { options: { restart_guard: GUARD_MS, logger: { warn() {} } } });
}

/** Outlasts a program, so that a lock that has come back is still there at its end. */
const TTL_MS = PROGRAM_MS + 5000;

/** Ends between two checks. */
const SHORT_TTL_MS = 1000;
