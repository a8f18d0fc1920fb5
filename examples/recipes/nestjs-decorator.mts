/**
 * A method decorator for NestJS, and other code with `experimentalDecorators`, that runs the method under a mutex:
 *
 *     @Locked(() => 'refunds', { timeout: 5_000 })
 *     @UseGuards(AdminsOnly)
 *     @Post('refund')
 *     async refund() {}
 *
 * Nest stores guards, routes and schedules as metadata of the method's function, so the wrapper has to copy that. Otherwise the
 * decorators below this one would be dropped silently: a guard would let every request through, and `@Cron` would never run.
 */
import 'reflect-metadata';
import { SetMetadata } from '@nestjs/common';
import { RedisLock, type MutexOptions } from 'pip-services4-redlock-node';

interface HasLock {
  readonly lock: RedisLock;
}

/** @param keyOf derives the lock key from the method's arguments */
function Locked<KeyArgs extends unknown[]>(keyOf: (...args: KeyArgs) => string, options: MutexOptions = {}) {
  return <Args extends [...KeyArgs, ...unknown[]], Result>(
    _prototype: HasLock,
    _name: string | symbol,
    descriptor: TypedPropertyDescriptor<(...args: Args) => Promise<Result>>,
  ): void => {
    const method = descriptor.value;
    if (method === undefined) throw new TypeError('@Locked applies only to methods');
    function wrapper(this: HasLock, ...args: Args): Promise<Result> {
      const key = keyOf(...(args as unknown[] as KeyArgs));
      return this.lock.mutex(key, options).withLock(() => (method as typeof wrapper).apply(this, args));
    }
    for (const key of Reflect.getMetadataKeys(method))
      Reflect.defineMetadata(key, Reflect.getMetadata(key, method), wrapper);
    descriptor.value = Object.defineProperty(wrapper, 'name', { value: method.name });
  };
}

// This example is compiled without `experimentalDecorators`, so it applies two decorators by hand, from the bottom up.
class Refunds {
  readonly lock = new RedisLock('redis://127.0.0.1:6381');

  async refund(id: string): Promise<string> {
    return `refunded ${id}`;
  }
}
const descriptor = Object.getOwnPropertyDescriptors(Refunds.prototype).refund;
SetMetadata('role', 'admin')(Refunds.prototype, 'refund', descriptor);
Locked((id: string) => `orders/${id}`)(Refunds.prototype, 'refund', descriptor);
Object.defineProperty(Refunds.prototype, 'refund', descriptor);

const refunds = new Refunds();
console.log(await refunds.refund('17'), Reflect.getMetadata('role', descriptor.value as object)); // refunded 17 admin
await refunds.lock.close();
