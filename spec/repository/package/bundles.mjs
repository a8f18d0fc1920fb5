/** Bundles and minifies programs with esbuild and webpack, so that they can be run in a directory without node_modules. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { demand } from './demand.mjs';
import { ROOT } from './tarball.mjs';

/** The packages that these checks need. They are installed together with the tarball. */
export const BUNDLER_PACKAGES = ['esbuild@0.28', 'webpack@5'];

/**
 * A program that acquires a lock on the master whose URI is its first argument. It also uses what a bundler could break: the
 * part that is loaded with `require`, and the detection of deadlocks, which reads function names from stack traces.
 */
export const application = (name) => `
import assert from 'node:assert/strict';
import { isLockError, RedisLock } from '${name}';

async function main() {
  const inMemory = new RedisLock('memory://bundled');
  const mutex = inMemory.mutex('nested', { timeout: 5000 });
  await assert.rejects(mutex.withLock(async () => void (await mutex.withLock(() => {}))), { code: 'DEADLOCK' });
  await inMemory.close();

  const notACluster = new RedisLock(process.argv[2].replace('redis:', 'redis-cluster:'), { connect_timeout: 200 });
  await assert.rejects(notACluster.open(null), isLockError);
  await notACluster.close();

  const lock = new RedisLock();
  lock.configure({ uri: process.argv[2] });
  await lock.open(null);
  const result = await lock.withLock(null, 'bundled', 5000, async (lease) => lease.isValid());
  await lock.close(null);
  console.log('held: ' + result);
}
void main();
`;

/** The first example of the README, and the output that the comments after its `console.log` calls promise. */
export function readmeExample(readme) {
  const [, source = ''] = /^```ts\n([^]*?)^```/m.exec(readme) ?? [];
  const output = [...source.matchAll(/console\.log\(.*\); \/\/ (.*\n)/g)].map(([, line]) => line).join('');
  demand(output !== '', "the README's first example does not say what it prints");
  return { source, output };
}

/** The esbuild banner that users copy from the manual. */
function readBanner() {
  const [, banner] = /^\s*--banner:js="([^"]*)"/m.exec(readFileSync(join(ROOT, 'docs', 'recipes.md'), 'utf8')) ?? [];
  demand(banner !== undefined, 'docs/recipes.md has no banner for esbuild');
  return banner;
}

function bundleWithEsbuild(entry, outfile, options) {
  const { buildSync } = createRequire(entry)('esbuild');
  const settings = { bundle: true, minify: true, platform: 'node', logLevel: 'warning' };
  buildSync({ entryPoints: [entry], outfile, ...settings, ...options });
  return outfile;
}

async function bundleWithWebpack(entry, path, filename) {
  const webpack = promisify(createRequire(entry)('webpack'));
  const stats = await webpack({ entry, mode: 'production', target: 'node', output: { path, filename } });
  demand(!stats.hasErrors(), stats.toString('errors-only'));
  return join(path, filename);
}

/**
 * @param folder where the tarball and {@link BUNDLER_PACKAGES} are installed
 * @param target where the bundles are written; no parent directory may contain node_modules
 * @param hasTopLevelAwait esbuild cannot turn such a program into CommonJS
 * @returns the paths of the bundles
 */
export async function makeBundles(folder, target, source, { hasTopLevelAwait }) {
  const entry = join(folder, 'program.mjs');
  writeFileSync(entry, source);
  return [
    bundleWithEsbuild(entry, join(target, 'esbuild.mjs'), { format: 'esm', banner: { js: readBanner() } }),
    ...(hasTopLevelAwait ? [] : [bundleWithEsbuild(entry, join(target, 'esbuild.cjs'), { format: 'cjs' })]),
    await bundleWithWebpack(entry, target, 'webpack.cjs'),
  ];
}
