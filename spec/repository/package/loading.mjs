/** Checks what a new process loads, because a short-lived process pays for every file before its first lock. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { demand } from './demand.mjs';
import { run } from './steps.mjs';

/** A program that uses one part of the library after another, on the master whose URI is its first argument. */
const program = (name) => `
const assert = require('node:assert/strict');
const { basename } = require('node:path');
const { isLockError, RedisLock } = require('${name}');

const loaded = (folder) => Object.keys(require.cache).filter((file) => file.includes('/node_modules/' + folder + '/'));
async function lockOnce(uri, options) {
  const lock = new RedisLock(uri, options);
  return lock.mutex('loading', { timeout: 0 }).withLock((lease) => lease.isValid()).finally(() => lock.close());
}

async function main() {
  assert.deepEqual(loaded('${name}').map((file) => basename(file, '.js')).sort(), ['Connection', 'index', 'library']);
  const importedFiles = Object.keys(require.cache);
  const isHeld = await lockOnce(process.argv[2]);
  assert.deepEqual(loaded('yaml'), []);
  assert(!(require.resolve('pip-services4-commons-node') in require.cache), 'all of the commons were loaded');
  const heavyModules = ['NativeModule internal/fs/promises'];
  assert.deepEqual(heavyModules.filter((module) => process.moduleLoadList.includes(module) && !preloaded.includes(module)), []);

  await lockOnce('memory://loading');
  const error = await lockOnce(process.argv[2].replace('redis:', 'redis-cluster:'), { connect_timeout: 200 }).catch((error) => error);
  assert.deepEqual(Object.keys(require.cache), importedFiles);
  assert(isLockError(error) && error instanceof require('pip-services4-commons-node').ApplicationException);
  console.log('held: ' + isHeld);
}
void main();
`;

/** @param runWithMaster runs a program, and passes it the URI of a temporary master */
export function checkLoading(project, name, runWithMaster) {
  const file = join(project, 'loading.cjs');
  writeFileSync(file, `const preloaded = [...process.moduleLoadList];${program(name)}`);
  runWithMaster(file);
}

/** Reports a use of the compile cache, whose default folder may belong to another user. */
const CACHE_REPORTER = `
require('node:module').enableCompileCache = () => console.log('compile cache');
`;

/** The command finds `package.json` and the YAML parser by relative paths, which the build could break. */
export function checkCommand(project, { version }) {
  const command = join('node_modules', '.bin', 'redlock');
  writeFileSync(join(project, 'reporter.cjs'), CACHE_REPORTER);
  const output = run(project, process.execPath, '--require', './reporter.cjs', command, '--version');
  demand(output === `${version}\n`, `redlock --version printed ${JSON.stringify(output)}`);
  writeFileSync(join(project, 'lock.yml'), 'connection: memory://command\n');
  run(project, command, 'status', '--config', 'lock.yml');
}
