/**
 * `npm run check:runtimes`: runs the contract on several runtimes, because the specs run only on Node.js. It installs
 * the packed tarball, Bun and Deno into an empty project. Node.js gets the oldest ioredis that the package allows,
 * because the specs cover the newest. The other runtimes get the newest.
 *
 * To choose the runtimes: `npm run check:runtimes -- node bun@1.5`.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { minVersion } from 'semver';
import { prepareRuntime } from './runtimeBuilds.mjs';
import { check, inFolder, run } from './steps.mjs';
import { install, pack, ROOT } from './tarball.mjs';

/** Of Bun and Deno, these are the oldest version that the README names, and the newest. */
const RUNTIMES = ['node', 'bun@1.5.0', 'bun@1', 'deno@2.9.0', 'deno@2'];

const PROGRAMS = ['contract.mjs', 'stuckService.mjs'];

function runContract(project, { requested, command }) {
  const runner = join(import.meta.dirname, 'runContract.ts');
  return run(ROOT, process.execPath, '--require', 'tsx/cjs', runner, requested, project, ...command);
}

async function checkRuntimes(folder) {
  const requested = process.argv.length > 2 ? process.argv.slice(2) : RUNTIMES;
  const [project, oldestProject] = ['newest', 'oldest'].map((name) => join(folder, name));
  const runtimes = await check(`there is a source for ${requested.join(', ')}`, () =>
    requested.map((each) => prepareRuntime(each, project)),
  );
  const tarball = await check('npm pack builds a tarball', () => pack(folder));
  await check('the tarball installs alongside the runtimes that come from npm', () =>
    install(project, '--ignore-scripts', tarball, ...runtimes.flatMap(({ packages }) => packages)),
  );
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const ioredis = `ioredis@${minVersion(dependencies.ioredis)}`;
  await check(`the tarball installs alongside ${ioredis}`, () => install(oldestProject, tarball, ioredis));
  for (const directory of [project, oldestProject]) {
    for (const file of PROGRAMS) copyFileSync(join(import.meta.dirname, file), join(directory, file));
  }
  // Keep the runtimes' caches in the temporary directory, so that they are removed with it.
  process.env.DENO_DIR = join(folder, 'deno');
  process.env.BUN_RUNTIME_TRANSPILER_CACHE_PATH = join(folder, 'bun');
  process.env.DENO_NO_UPDATE_CHECK = '1';
  for (const runtime of runtimes) {
    const isOldest = runtime.requested === 'node';
    const title = `the contract holds on ${runtime.requested}${isOldest ? ` with ${ioredis}` : ''}`;
    console.log(await check(title, () => runContract(isOldest ? oldestProject : project, runtime)));
  }
}

await inFolder(checkRuntimes);
