/** A program for `frozen-intrinsics.spec.ts`. It prints the outcomes of two contending calls, and of one that waits for itself. */
import { RedisLock } from '../../../lib';

async function main(): Promise<void> {
  const lock = new RedisLock('memory://frozen');
  const order = lock.mutex('orders/17', { timeout: 5_000 });
  const nest = async (depth: number): Promise<unknown> => await (depth === 0 ? order.acquire() : nest(depth - 1));
  const { second } = await order.withLock(() => ({ second: order.withLock(() => 'waited') }));
  console.log(await second);
  console.log(await order.withLock(() => nest(20)).catch((error: { code?: string }) => error.code));
  await lock.close();
}

void main();
