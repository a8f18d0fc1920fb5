/**
 * Checks an application's tests under Jest without a configuration. Jest has a module loader and globals of its own, so
 * it can fail on a package that Node.js loads, for example if a dependency is an ES module.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const JEST_PACKAGE = 'jest@30';

const tests = (name) => `
const { isLockError, RedisLock } = require('${name}');
const { Redlock } = require('${name}/redlock');
const { Redis } = require('ioredis');

const options = { node_timeout: 5000, connect_timeout: 20000 };
const TIMEOUT_MS = 25000;

test.each(['memory://jest', process.env.MASTER_URI])('a lock on %s excludes a rival', async (uri) => {
  const [holder, rival] = [new RedisLock(uri, options), new RedisLock(uri, options)];
  const lease = await holder.mutex('invoices').acquire();
  const error = await rival.mutex('invoices').acquire({ timeout: 0 }).catch((thrown) => thrown);
  expect(isLockError(error, 'LOCK_TIMEOUT')).toBe(true);
  await lease.release();
  expect(await rival.mutex('invoices').withLock(({ signal }) => signal.aborted)).toBe(false);
  await Promise.all([holder.close(), rival.close()]);
}, TIMEOUT_MS);

test('the drop-in class takes a lock', async () => {
  const client = new Redis(process.env.MASTER_URI);
  const redlock = new Redlock([client], { options });
  expect(await redlock.using(['drop-in'], 20000, () => client.exists('drop-in'))).toBe(1);
  await redlock.quit();
}, TIMEOUT_MS);
`;

/** Jest fails if it finds no test, and it does not exit while the library keeps a socket or a timer open. */
const launcher = `
const { execFileSync } = require('node:child_process');
const env = { ...process.env, MASTER_URI: process.argv[2] };
execFileSync(process.execPath, [require.resolve('jest/bin/jest')], { cwd: __dirname, env, timeout: 28000 });
console.log('held: true');
`;

/**
 * @param project where the tarball and {@link JEST_PACKAGE} are installed
 * @param runWithMaster runs a program, and passes it the URI of a temporary master
 */
export function checkJest(project, name, runWithMaster) {
  writeFileSync(join(project, 'locks.test.js'), tests(name));
  const program = join(project, 'runJest.cjs');
  writeFileSync(program, launcher);
  runWithMaster(program);
}
