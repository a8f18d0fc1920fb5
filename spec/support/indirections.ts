/** The ways in which frameworks hand out something else than the instance that a constructor has returned. */
export const INDIRECTIONS: Readonly<Record<string, <T extends object>(instance: T) => T>> = {
  "a proxy with another target, like that of tsyringe's delay()": (instance) =>
    new Proxy({} as typeof instance, { get: (_, key, receiver) => Reflect.get(instance, key, receiver) }),

  'a proxy that wraps each method, like a tracing wrapper': (instance) =>
    new Proxy(instance, {
      get(target, key, receiver) {
        const value: unknown = Reflect.get(target, key, receiver);
        return typeof value === 'function' ? (...args: unknown[]): unknown => value.apply(receiver, args) : value;
      },
    }),

  "a copy, like that of NestJS's forwardRef()": (instance) =>
    Object.assign(Object.create(Object.getPrototypeOf(instance) as object) as typeof instance, instance),
};
