/** Checks an application that makes Bluebird the global `Promise`. Only the bundle guards against that, not the sources. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const BLUEBIRD_PACKAGE = 'bluebird@3';

/** A program that uses both classes on the master whose URI is its first argument. */
const program = (name, moment) => `
const assert = require('node:assert/strict');
function reach(point) {
  if (point === '${moment}') globalThis.Promise = require('bluebird');
}

async function main() {
  reach('before-import');
  const { RedisLock, Redlock } = require('${name}');
  const lock = new RedisLock(process.argv[2], { node_timeout: 5000, connect_timeout: 20000 });
  await lock.open();
  reach('after-open');
  const { isHeld } = await lock.mutex('own').withLock(() => lock.inspect('own'));

  const { Redis } = require('ioredis');
  const redlock = new Redlock([new Redis(process.argv[2])]);
  const listed = await redlock.using(['drop-in'], 20000, () => lock.list());
  assert.deepEqual(listed.map(({ key }) => key), ['drop-in']);
  assert.equal(globalThis.Promise, require('bluebird'));
  await Promise.all([lock.close(), redlock.quit()]);
  console.log('held: ' + isHeld);
}
void main();
`;

/**
 * @param project where the tarball and {@link BLUEBIRD_PACKAGE} are installed
 * @param runWithMaster runs a program, and passes it the URI of a temporary master
 */
export function checkBluebird(project, name, runWithMaster) {
  for (const moment of ['before-import', 'after-open']) {
    const file = join(project, `bluebird-${moment}.cjs`);
    writeFileSync(file, program(name, moment));
    runWithMaster(file);
  }
}
