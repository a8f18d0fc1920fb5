/** Judges the holders of one generated program by what the public API tells them, and by what their rival was granted. */
import { CONTENDED_KEY } from './lockPrograms';
import type { World } from './World';

/** A part of the program that runs under a lock. */
export interface Holder {
  readonly keys: readonly string[];
  readonly isReader: boolean;
  readonly maxHolders: number;
  /** A call that has re-entered a lock shares it with its callers, and loses it with them. */
  readonly isNested: boolean;
  /** Whether only `close` or a blocked process can take the lock away. */
  readonly isRenewed: boolean;
  /** A leader is told to stop at the start of a drain, although it keeps its lock. */
  readonly isLeader: boolean;
  /** What the library says. */
  isHeld(): boolean;
}

interface Tenure {
  readonly rivalGrants: number;
  readonly stalledMs: number;
  drainEndMs: number;
  /** Until then, the lock stays on the masters for as long as the holder works, even if it has been told to stop. */
  exclusiveUntilMs: number;
}

export class Holders {
  /** When the rival's last call ended, or Infinity while it waits for its lock or holds it. */
  rivalLeftMs = -Infinity;
  #rivalGrants = 0;
  #isRivalHolding = false;
  readonly #active = new Map<Holder, Tenure>();
  readonly #keptTheirLock = new Set<Holder>();

  constructor(
    private readonly world: World,
    private readonly check: (isTrue: boolean, promise: string) => void,
  ) {}

  async asRival(work: () => Promise<void>): Promise<void> {
    this.#rivalGrants += 1;
    this.#isRivalHolding = true;
    for (const [{ keys }, { exclusiveUntilMs }] of this.#active) {
      const isExclusive = keys.includes(CONTENDED_KEY) && this.world.nowMs < exclusiveUntilMs;
      this.check(!isExclusive, 'nobody frees the lock of a working holder');
    }
    await work();
    this.#isRivalHolding = false;
  }

  /** @param exclusiveUntilMs when the holder's lock expires at the earliest */
  begin(holder: Holder, exclusiveUntilMs: number): void {
    this.#active.set(holder, {
      rivalGrants: this.#rivalGrants,
      stalledMs: this.world.application.stalledMs,
      drainEndMs: 0,
      exclusiveUntilMs,
    });
    this.checkExclusion();
  }

  /** An extension may also shorten the lock. */
  recordExtension(holder: Holder): void {
    const tenure = this.#active.get(holder);
    if (tenure !== undefined) tenure.exclusiveUntilMs = 0;
  }

  /** The holder gives up its lock, or its callback returns. Only the first of these counts. */
  end(holder: Holder): void {
    this.checkExclusion();
    const isHeld = holder.isHeld();
    const tenure = this.#active.get(holder);
    if (tenure === undefined) return;
    this.#active.delete(holder);
    const hadRival = holder.keys.includes(CONTENDED_KEY) && this.#rivalGrants > tenure.rivalGrants;
    if (!hadRival && (isHeld || holder.isLeader)) return void this.#keptTheirLock.add(holder);
    const isExcused = !holder.isRenewed || holder.isNested || this.world.application.stalledMs > tenure.stalledMs;
    this.check(isExcused || this.world.nowMs > tenure.drainEndMs, 'a holder keeps its lock during a drain');
  }

  hasEnded(holder: Holder): boolean {
    return !this.#active.has(holder);
  }

  hasKeptItsLock(holder: Holder): boolean {
    return this.#keptTheirLock.has(holder);
  }

  /** Returns a function that promises a drain to those who hold a lock now. */
  beginClose(): (drainMs: number) => void {
    const tenures = [...this.#active].filter(([holder]) => holder.isHeld());
    return (drainMs) => {
      // The process's clock may run slightly faster than the true time.
      const endMs = this.world.nowMs + 0.99 * drainMs - 1;
      for (const [, tenure] of tenures) tenure.drainEndMs = Math.max(tenure.drainEndMs, endMs);
    };
  }

  checkExclusion(): void {
    const holding = [...this.#active.keys()].filter((holder) => holder.isHeld());
    for (const key of holding.flatMap(({ keys }) => keys)) {
      this.check(key !== CONTENDED_KEY || !this.#isRivalHolding, 'no holder overlaps with another process');
      const local = holding.filter(({ keys, isNested }) => keys.includes(key) && !isNested);
      const isAllowed = local.every(({ isReader, maxHolders }) => isReader || local.length <= maxHolders);
      this.check(isAllowed, 'no holder overlaps with another call');
    }
  }
}
