/** The time on the monotonic clock at which a call gives up. */
export class Deadline {
  #atMs: number;

  /** @param atMs Infinity for none */
  constructor(atMs: number) {
    this.#atMs = atMs;
  }

  get atMs(): number {
    return this.#atMs;
  }

  get hasPassed(): boolean {
    return performance.now() >= this.#atMs;
  }

  /**
   * Records that the caller has slept until `dueMs`. An application's tests may fake the timers but not the clock, and then
   * the sleep has ended before its time. The deadline moves earlier by the time that was skipped, or it would never pass.
   */
  onSleptUntil(dueMs: number): void {
    this.#atMs -= Math.max(0, dueMs - performance.now());
  }
}
