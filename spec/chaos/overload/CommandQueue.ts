/** The backlog of one master. It runs commands in order of arrival, and each takes the same time. */
export class CommandQueue {
  readonly #waiting: { readonly arrivedMs: number; readonly run: () => void }[] = [];
  #costMs = 0;
  #busyUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;

  /** A new queue has no limit, and `Infinity` removes the limit again. */
  limitTo(commandsPerSecond: number): void {
    this.#costMs = 1000 / commandsPerSecond;
  }

  /** Runs nothing for this long. Pausing the server would not do, because it would then catch up at its full speed. */
  hang(forMs: number): void {
    this.#busyUntilMs = performance.now() + forMs;
  }

  push(run: () => void): void {
    this.#waiting.push({ arrivedMs: performance.now(), run });
    if (this.#timer === undefined) this.#advance();
  }

  /** Runs every command that is due, so that a late timer does not lower the capacity. */
  #advance(): void {
    this.#timer = undefined;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const dueMs = Math.max(this.#busyUntilMs, next.arrivedMs);
      const delayMs = dueMs - performance.now();
      if (delayMs > 0) {
        this.#timer = setTimeout(() => this.#advance(), Math.ceil(delayMs));
        return;
      }
      this.#busyUntilMs = dueMs + this.#costMs;
      this.#waiting.shift();
      next.run();
    }
  }
}
