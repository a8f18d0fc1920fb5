import { traceIdOf, type IContext } from '../../../lib/contract/Context';

/**
 * A fake logger, counters or tracer component. It records each call as the method name followed by the arguments, with
 * the context replaced by its trace ID. It can also make every call throw or reject.
 */
export class Recorder {
  readonly calls: (readonly unknown[])[] = [];
  readonly component = new Proxy(
    {},
    {
      get:
        (_target, method) =>
        (context: IContext, ...args: unknown[]) => {
          const isContext = typeof context === 'object' && context !== null && 'get' in context;
          this.calls.push([method, isContext ? traceIdOf(context) : context, ...args]);
          if (this.fault === 'throws') throw new Error('this one is broken');
          if (this.fault === 'rejects') return Promise.reject(new Error('this one is broken'));
          return undefined;
        },
    },
  );

  constructor(private readonly fault: 'none' | 'throws' | 'rejects' = 'none') {}

  of(method: string): readonly (readonly unknown[])[] {
    return this.calls.filter(([name]) => name === method);
  }
}
