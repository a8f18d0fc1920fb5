import { useFakeTimers } from 'sinon';

const STEP_MS = 5;

const { setTimeout: realSetTimeout } = globalThis;

/**
 * Replaces the clocks and timers of this process in the rows in which a time limit is close. Time advances in small steps, and each
 * step waits for a reply from every server that should be responsive. A stall of the machine therefore stops the clock, and
 * a timeout expires only if the row has caused that. On a quiet machine, the clock runs almost at its usual speed.
 */
export class PacedClock {
  private readonly clock = useFakeTimers({
    now: Date.now(),
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
  });
  private isStopped = false;
  private readonly running: Promise<void>;

  /** @param waitForServers resolves when each responsive server has replied to a new request */
  constructor(waitForServers: () => Promise<void>) {
    this.running = this.run(waitForServers);
  }

  /** Lets time pass in which this process does not run. The timers that have become due fire before any socket is read. */
  skip(ms: number): void {
    this.clock.jump(ms);
  }

  async restore(): Promise<void> {
    this.isStopped = true;
    await this.running.finally(() => this.clock.restore());
  }

  private async run(waitForServers: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      await waitForServers();
      await new Promise((resolve) => realSetTimeout(resolve, STEP_MS));
      this.clock.tick(STEP_MS);
    }
  }
}
