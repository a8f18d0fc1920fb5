/** The code under test in jest.test.ts and vitest.test.ts. */
import { isRefusal, type RedisLock } from 'pip-services4-redlock-node';

export interface Carrier {
  pickUp(order: string): Promise<void>;
}

/** Ships orders. Several hosts may be asked to ship the same order. */
export class Shipping {
  constructor(
    private readonly lock: RedisLock,
    private readonly carrier: Carrier,
  ) {}

  /** @returns true if the order was shipped, or false if another host is still shipping it */
  async ship(order: string): Promise<boolean> {
    try {
      await this.lock.mutex(`orders/${order}`).withLock(() => this.carrier.pickUp(order), { timeout: 5_000 });
      return true;
    } catch (error) {
      if (isRefusal(error, 'LOCK_TIMEOUT')) return false;
      throw error;
    }
  }
}
