/** The code under test in jest.test.ts and vitest.test.ts. */
import { isLockError, type RedisLock } from 'pip-services4-redlock-node';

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
    let hasStarted = false;
    const pickUp = (): Promise<void> => {
      hasStarted = true;
      return this.carrier.pickUp(order);
    };
    try {
      await this.lock.mutex(`orders/${order}`).withLock(pickUp, { timeout: 5_000 });
      return true;
    } catch (error) {
      // The timeout of a lock inside `pickUp` would not mean that another host is shipping the order.
      if (!hasStarted && isLockError(error, 'LOCK_TIMEOUT')) return false;
      throw error;
    }
  }
}
