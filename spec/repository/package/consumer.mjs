/** Three programs (CommonJS, ESM and TypeScript) that import the package by name, as an application does. */

const NAME = 'pip-services4-redlock-node';

/** Classes and values that an application imports by name. */
const VALUES = ['RedisLock', 'ConfigParams', 'Lock', 'DefaultRedlockFactory', 'ErrorCode', 'Descriptor', 'References'];

const USE = `
const lock = new RedisLock();
lock.configure(ConfigParams.fromTuples('host', 'localhost', 'port', 6379));
lock.setReferences(new References());
const factory = new DefaultRedlockFactory();
const created = factory.create(new Descriptor('pip-services', 'lock', 'redlock', 'default', '1.0'));
`;

const CHECK_EXPORTS = `
const assert = (condition, message) => { if (!condition) throw new Error(message); };
for (const [name, value] of Object.entries({ ${VALUES.join(', ')} })) {
  assert(value !== undefined, name + ' is not exported');
}
`;

const CHECK_BEHAVIOUR = `
assert(lock.isOpen() === false, 'a lock that was never opened reports that it is open');
assert(lock instanceof Lock, 'RedisLock does not extend Lock');
assert(created instanceof RedisLock, 'the factory does not create a RedisLock');
`;

/** Checks the entry point for programs that migrate from `redlock` 5. */
const CHECK_REDLOCK_ENTRY = `
const client = { options: { host: 'localhost' }, duplicate() {} };
const redlock = new Redlock([client]);
assert(redlock.settings.retryCount === 10 && typeof redlock.using === 'function', 'the default export is not Redlock');
const held = new RedlockLock(redlock, ['a'], 'value', [], 0);
assert(held.resources[0] === 'a' && new ExecutionError('a', []).attempts.length === 0, 'Lock or ExecutionError is the wrong class');
assert(new ResourceLockedError('a') instanceof Error, 'ResourceLockedError does not extend Error');
`;

export const COMMONJS = `
'use strict';
const { ${VALUES.join(', ')} } = require('${NAME}');
const { default: Redlock, ExecutionError, Lock: RedlockLock, ResourceLockedError } = require('${NAME}/redlock');
${CHECK_EXPORTS}${USE}${CHECK_BEHAVIOUR}${CHECK_REDLOCK_ENTRY}`;

/** Node finds the named exports of a CommonJS file by parsing it, and may miss some. */
export const ESM = `
import { createRequire } from 'node:module';
import { ${VALUES.join(', ')} } from '${NAME}';
import * as named from '${NAME}';
import Redlock, { ExecutionError, Lock as RedlockLock, Redlock as NamedRedlock, ResourceLockedError } from '${NAME}/redlock';
${CHECK_EXPORTS}${USE}${CHECK_BEHAVIOUR}${CHECK_REDLOCK_ENTRY}
const require = createRequire(import.meta.url);
const required = require('${NAME}');
assert(required.RedisLock === RedisLock, 'import and require load the package twice');
assert(required.Redlock === Redlock && require('${NAME}/redlock').default === Redlock, 'the entry points export different Redlock classes');
assert(NamedRedlock === Redlock && require('${NAME}/redlock').Redlock === Redlock, 'Redlock is not exported by name');
const missed = Object.keys(required).filter((name) => named[name] !== required[name]);
assert(missed.length === 0, 'not importable by name: ' + missed.join(', '));
`;

/** The expected error proves that the types were found: with `any`, the compiler would report none. */
export const TYPESCRIPT = `
import type { EventEmitter } from 'node:events';
import { ${VALUES.join(', ')}, Locker, type ILock } from '${NAME}';
import Redlock, { Lock as RedlockLock, Redlock as NamedRedlock, type ExecutionResult } from '${NAME}/redlock';
import { instrumentLocks } from '${NAME}/opentelemetry';
${USE}
class Service extends Redlock {
  override release(lock: RedlockLock): Promise<ExecutionResult> {
    return super.release(lock);
  }
}
export const emitter = (service: Service): EventEmitter & NamedRedlock => service;
const open: boolean = lock.isOpen();
const plain: ILock = lock;
const base: Lock = lock;
// @ts-expect-error isOpen returns a boolean
const text: string = lock.isOpen();
// @ts-expect-error Locker is exported only as a type
void Locker;
export const all: readonly unknown[] = [open, plain, base, text, created, instrumentLocks, ErrorCode];
`;
