import { inspect } from 'node:util';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { ConfigParams, RedisLock, isLockError } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';

/** Reports a failure by its seed. The default reporter prints the values, and some of them throw when they are read. */
function report<T>({ failed, seed, counterexamplePath, errorInstance }: fc.RunDetails<T>): void {
  if (failed) throw new Error(`seed ${seed}, path ${counterexamplePath}`, { cause: errorInstance });
}
const reporter: fc.UniversalPlugin = () => ({ onAllRunsComplete: report });
const RUNS = { seed: 20261130, numRuns: 300, endOnFailure: true, noDefaultPlugins: true, plugins: [reporter] } as const;
const SECRET = 'hunter2';
const DOCUMENTED = ['BAD_OPTION', 'BAD_CONNECTION'];

/**
 * Returns everything that could be printed about a configuration, including its errors. Fails on an undocumented error.
 */
function printedOutput(given: unknown): string {
  const before = Reflect.ownKeys(Object.prototype).length;
  const outputs: unknown[] = [];
  try {
    new RedisLock().configure(given as never);
    outputs.push(parseConfig(given));
  } catch (error) {
    if (!isLockError(error) || !DOCUMENTED.includes(error.code)) {
      throw new Error('The configuration was rejected with an undocumented error', { cause: error });
    }
    outputs.push(error, error.message, error.stack, String(error));
  }
  expect(Reflect.ownKeys(Object.prototype)).to.have.length(before);
  return outputs.map((output) => JSON.stringify(output) + inspect(output, { depth: 9, showHidden: true })).join('\n');
}

const NAMES = [
  ...['connections', 'connection', 'credentials', 'credential', 'options', 'host', 'ip', 'port', 'uri', 'url', 'db'],
  ...['protocol', 'tls', 'ssl', 'secure', 'use_tls', 'ca', 'cert', 'key', 'passphrase', 'servername', 'enabled'],
  ...['username', 'user', 'password', 'pass', 'sentinels', 'master_name', 'sentinel_username', 'sentinel_password'],
  ...[
    'discovery_key',
    'store_key',
    'retries',
    'retry_timeout',
    'retryCount',
    'drift_factor',
    'quorum',
    'ttl',
    'notify',
  ],
  ...['node_timeout', 'connect_timeout', 'key_prefix', 'restart_guard', 'durable', '0', '1', 'a', 'a.b', ''],
  ...['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'valueOf', 'put', 'get', 'append', 'length', 'then'],
  ...['connections.__proto__', 'connections.a.host', 'options.constructor', 'credential.__proto__.password', '.', '_a'],
];
const NUMBERS = [0, -0, -1, 1, 6379, 65536, 1e21, 2 ** 53, 2 ** 31, -Infinity, Infinity, NaN, 1.5, 10n ** 400n];
const TEXTS = [
  ...['', ' ', 'a', 'true', 'no', '1e400', '-1', '6379', '99999', '[object Object]', '[object Promise]', 'null', ','],
  ...[
    'redis://a',
    'rediss://a:1/2',
    'unix:///a?db=x',
    'redis://',
    'a:1',
    '[::1]:1',
    '\u0000',
    '\ud800',
    '💥',
    '%',
    '*',
  ],
];

const throws = (): never => {
  throw new Error(SECRET);
};

/** Defers the creation of an awkward value, so that fast-check does not read it while generating input. */
class Trap {
  constructor(readonly make: () => unknown) {}
}

/** Replaces every Trap in a value with the value that it creates. */
function expandTraps(value: unknown): unknown {
  if (value instanceof Trap) return value.make();
  if (Array.isArray(value)) return value.map(expandTraps);
  const isPlain = typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
  return isPlain ? withKeys(Object.entries(value).map(([key, inner]) => [key, expandTraps(inner)])) : value;
}

/** Objects that behave in unusual ways when they are read. */
const trap: fc.Arbitrary<unknown> = fc
  .constantFrom<() => unknown>(
    () => Object.assign(Object.create(null) as object, { host: 'a' }),
    () => {
      const cyclic: Record<string, unknown> = { host: 'a' };
      return (cyclic['self'] = cyclic);
    },
    () => Object.freeze({ host: 'a' }),
    () => new Map([['host', 'a']]),
    () => new Set(['redis://a']),
    () => /redis/,
    () => new ArrayBuffer(8),
    () => new Uint8Array([1, 2, 255]),
    () => new WeakMap(),
    () => Promise.resolve({ host: 'a' }),
    () => throws,
    () => class A {},
    () => Symbol(SECRET.slice(0, 3)),
    () => Symbol.iterator,
    () => new (class B extends ConfigParams {})({ host: 'a' }),
    () => new Error('x'),
    () => Object(Symbol('x')) as unknown,
    () => ({ href: 5 }),
    () => new URL('redis://a:1'),
    () => new Array<string>(5),
    () => nested(100),
    () => nested(20_000),
    () => doubled(18),
  )
  .map((make) => new Trap(make));

function nested(depth: number): unknown {
  let root: unknown = 'a';
  for (let level = 0; level < depth; level++) root = { a: root };
  return root;
}

/** Builds a small object with 2^depth paths, which would take too long to flatten without a limit. */
function doubled(depth: number): unknown {
  let root: unknown = { host: 'a' };
  for (let level = 0; level < depth; level++) root = { a: root, b: root };
  return root;
}

const leaf: fc.Arbitrary<unknown> = fc.oneof(
  fc.constantFrom<unknown>(null, undefined, true, false, ...NUMBERS, ...TEXTS),
  fc.string({ unit: 'binary', maxLength: 30 }),
  trap,
);

/** Builds an object with arbitrary own keys, including `__proto__`. */
function withKeys(entries: readonly (readonly [string, unknown])[]): object {
  const result: object = {};
  for (const [key, value] of entries) {
    Object.defineProperty(result, key, { value, enumerable: true, writable: true, configurable: true });
  }
  return result;
}

const { any } = fc.letrec<{ any: unknown }>((tie) => ({
  any: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    leaf,
    fc.array(fc.tuple(fc.constantFrom(...NAMES), tie('any')), { maxLength: 5 }).map(withKeys),
    fc.array(tie('any'), { maxLength: 3 }),
  ),
}));

/** Valid sections with settings of any value. */
const structured: fc.Arbitrary<unknown> = fc
  .tuple(
    fc.constantFrom('connections', 'connection', 'credentials', 'credential', 'options'),
    fc.constantFrom(...NAMES),
    fc.array(fc.tuple(fc.constantFrom(...NAMES), any), { maxLength: 4 }).map(withKeys),
    fc.boolean(),
  )
  .map(([section, name, settings, isNamed]) => ({
    connections: { x: { host: 'a' } },
    [section]: isNamed ? withKeys([[name, settings]]) : settings,
  }));

describe('A configuration with any values', () => {
  it('is accepted, or rejected with a documented code', async () => {
    await fc.assert(
      fc.property(fc.oneof(any, structured), (given) => void printedOutput(expandTraps(given))),
      RUNS,
    );
  });

  it('keeps every section, whatever its name is', () => {
    for (const name of NAMES.filter((candidate) => /^\w+$/.test(candidate))) {
      const named = (value: unknown): object => withKeys([[name, value]]);
      const given = { connections: named({ host: 'a' }), credentials: named({ password: 'p' }) };
      const { connections, credentials } = parseConfig(given);
      expect([connections.length, credentials.length], name).to.deep.equal([1, 1]);
      const flat = parseConfig(ConfigParams.fromValue(given));
      expect([flat.connections.length, flat.credentials.length], name).to.deep.equal([1, 1]);
      const provided = parseConfig({ host: 'a', credentials: named(async () => SECRET) });
      expect([...provided.providers.keys()], name).to.deep.equal([`credentials.${name}`]);
    }
    const message = parseConfig(withKeys([['__proto__', 'x']])).warnings.join();
    expect(message).to.include('__proto__ is not a known setting');
  });

  it('never shows a password in an error or a warning', async () => {
    const odd = fc.oneof(
      fc.string({ unit: 'binary', maxLength: 12 }),
      fc.constantFrom(...TEXTS, '@', ':', '/', '#', '?'),
    );
    const secret = fc.tuple(odd, odd).map(([before, after]) => `${before}@${SECRET}${after}`);
    const placement = fc.constantFrom<(text: string) => unknown>(
      (text) => `redis://u:${text}@a`,
      (text) => ({ host: 'a', password: text }),
      (text) => ({ connection: { pass: text, port: 'x' } }),
      (text) => ({ connection: { uri: `redis://:${text}@a:1` }, credential: { password: text } }),
      (text) => ({ connections: [`rediss://u:${text}@a`, text] }),
      (text) => ({ connections: `${text},redis://u:${text}@b` }),
      (text) => ({ connections: { a: { host: text, sentinel_password: text }, b: text } }),
      (text) => ({ connections: { a: { sentinels: `u:${text}@a:1`, master_name: 'm', sentinel_password: text } } }),
      (text) => ({ credentials: { a: { password: text }, b: text }, credential: text, host: 'a' }),
      (text) => ({ host: 'a', credential: { sentinel_password: text, store_key: 'k' } }),
      (text) => ({ host: 'a', tls: { passphrase: text, key: text, cert: text, ca: { a: text } } }),
      (text) => ConfigParams.fromTuples('connection.password', text, 'connection.host', 'a', 'options.ttl', 'x'),
      (text) => ({ url: `unix://u:${text}@/a`, password: { toString: () => text } }),
    );
    await fc.assert(
      fc.property(secret, placement, any, fc.constantFrom(...NAMES), (text, embed, extraValue, name) => {
        const given = embed(text);
        expect(printedOutput(given)).not.to.include(SECRET);
        if (typeof given !== 'object' || given instanceof ConfigParams) return;
        expect(printedOutput({ ...withKeys([[name, expandTraps(extraValue)]]), ...given })).not.to.include(SECRET);
      }),
      RUNS,
    );
  });
});
