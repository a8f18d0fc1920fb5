/**
 * A method decorator that runs the method under a mutex. It uses the standard decorators of TypeScript 5, and takes no lock if
 * `experimentalDecorators` is on. For NestJS and other code with that option, use nestjs-decorator.mts, which also keeps the
 * metadata of the other decorators.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisLock, type MutexOptions } from 'pip-services4-redlock-node';

/** @param keyOf derives the lock key from the method's arguments */
function locked<KeyArgs extends unknown[]>(keyOf: (...args: KeyArgs) => string, options: MutexOptions = {}) {
  return <This extends { readonly lock: RedisLock }, Args extends [...KeyArgs, ...unknown[]], Result>(
    method: (this: This, ...args: Args) => Promise<Result>,
    _context: ClassMethodDecoratorContext<This>,
  ) =>
    function (this: This, ...args: Args): Promise<Result> {
      const key = keyOf(...(args as unknown[] as KeyArgs));
      return this.lock.mutex(key, options).withLock(() => method.apply(this, args));
    };
}

class Accounts {
  readonly balances = new Map<string, number>();

  constructor(readonly lock: RedisLock) {}

  @locked((id: string) => `accounts/${id}`, { timeout: 5_000 })
  async deposit(id: string, amount: number): Promise<void> {
    const balance = this.balances.get(id) ?? 0;
    await sleep(10); // without the lock, concurrent deposits would overwrite each other here
    this.balances.set(id, balance + amount);
  }
}

const accounts = new Accounts(new RedisLock('redis://127.0.0.1:6381'));
await Promise.all([10, 20, 30].map((amount) => accounts.deposit('ann', amount)));
console.log(accounts.balances.get('ann')); // 60
await accounts.lock.close();
