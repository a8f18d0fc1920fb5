/**
 * `npm run check:package`: packs the package, installs the tarball into an empty project and uses it there. Some
 * mistakes show only in an installed package, such as importing a development dependency or leaving a file out of
 * `files`.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BLUEBIRD_PACKAGE, checkBluebird } from './bluebird.mjs';
import { application, BUNDLER_PACKAGES, makeBundles, readmeExample } from './bundles.mjs';
import { checkCompile, MODULE_SETTINGS } from './compile.mjs';
import { checkCompilers, COMPILERS, COMPILER_PACKAGES } from './compilers.mjs';
import { COMMONJS, ESM } from './consumer.mjs';
import {
  checkBuilt,
  checkDeclarations,
  checkExampleImports,
  checkExports,
  checkFileList,
  checkRedlockNames,
  checkSize,
} from './contents.mjs';
import { demand } from './demand.mjs';
import { checkInstallation } from './installation.mjs';
import { checkJest, JEST_PACKAGE } from './jest.mjs';
import { checkCommand, checkLoading } from './loading.mjs';
import { checkLinks, readLinks } from './links.mjs';
import { check, inFolder, run } from './steps.mjs';
import { install, pack, ROOT } from './tarball.mjs';
import { TELEMETRY_PACKAGES, tracedService } from './telemetry.mjs';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/** Lists the tarball itself, because npm may change the files of an installed package. */
function listTarball(tarball) {
  const entries = run(ROOT, 'tar', '-tzf', tarball).split('\n');
  return entries
    .filter((entry) => entry !== '' && !entry.endsWith('/'))
    .map((entry) => entry.replace(/^package\//, ''));
}

function checkPeers(manifest, project) {
  for (const peer of Object.keys(manifest.peerDependencies ?? {})) {
    demand(manifest.peerDependenciesMeta?.[peer]?.optional === true, `the peer dependency ${peer} is not optional`);
    demand(!existsSync(join(project, 'node_modules', peer)), `the optional peer ${peer} was installed anyway`);
  }
}

function checkRun(project, file, text) {
  writeFileSync(join(project, file), text);
  run(project, process.execPath, file);
}

/** Runs programs against temporary masters. `runBundles.ts` describes the options. */
function runWithMaster(...programs) {
  run(ROOT, process.execPath, '--require', 'tsx/cjs', join(import.meta.dirname, 'runBundles.ts'), ...programs);
}

function checkApplication(project, name, ...nodeOptions) {
  const program = join(project, 'application.mjs');
  writeFileSync(program, application(name));
  runWithMaster(...nodeOptions, program);
}

/** A git repository has no dist/, so npm must build the package. npm installs the last commit, not the working tree. */
function checkGit(project, name) {
  // npm 12 refuses a git dependency unless it is allowed.
  install(project, '--allow-git=root', `git+file://${ROOT}`);
  checkApplication(project, name);
}

function checkTelemetry(project, name) {
  const program = join(project, 'traced.mjs');
  writeFileSync(program, tracedService(name));
  runWithMaster(program);
}

async function checkPackage(folder) {
  const project = join(folder, 'consumer');
  const typeRoot = join(ROOT, 'node_modules', '@types');
  const tarball = await check('npm pack builds a tarball', () => pack(folder));
  const files = listTarball(tarball);
  await check('the tarball installs into an empty project', () => install(project, tarball));
  const { name } = readJson(join(ROOT, 'package.json'));
  const installed = join(project, 'node_modules', name);
  const manifest = readJson(join(installed, 'package.json'));
  const links = readLinks(installed, files);
  await check('the tarball contains dist/, the documentation and the sources that it links to, but no tests', () =>
    checkFileList(
      files,
      links.map(({ path }) => path),
    ),
  );
  await check('it is small', () => checkSize(installed, files));
  await check('dist/ keeps the names of the sources, and has no source maps', () => checkBuilt(installed, files));
  await check('exports puts types first and points to files that exist', () => checkExports(manifest, files));
  await check('every relative link in its Markdown files leads to a packed file', () => checkLinks(links, files));
  await check('the examples import only packages and each other', () => checkExampleImports(installed, files));
  await check('no declaration imports redlock, ioredis or OpenTelemetry', () => checkDeclarations(installed));
  await check('the entry point /redlock exports the names of redlock 5', () => checkRedlockNames(installed));
  await check('no peer dependency is needed', () => checkPeers(manifest, project));
  await check('it loads with require', () => checkRun(project, 'consumer.cjs', COMMONJS));
  await check('it loads with import, by name', () => checkRun(project, 'consumer.mjs', ESM));
  await check('it takes a lock in memory', () =>
    checkRun(project, 'memoryLock.mjs', readFileSync(join(import.meta.dirname, 'memoryLock.mjs'), 'utf8')),
  );
  await check('it installs the command redlock', () =>
    demand(run(project, join('node_modules', '.bin', 'redlock'), '--help').startsWith('redlock run KEY'), 'no usage'),
  );
  await check('it loads few files, and none after the import', () => checkLoading(project, name, runWithMaster));
  await check('the command leaves the compile cache off, and reads a YAML file', () => checkCommand(project, manifest));
  await check('it detects a deadlock with source maps enabled', () =>
    checkApplication(project, name, '--enable-source-maps'),
  );
  for (const settings of MODULE_SETTINGS) {
    await check(`a strict TypeScript consumer compiles under ${settings.name}`, () =>
      checkCompile(project, name, typeRoot, settings),
    );
  }

  const applications = join(folder, 'applications');
  await check('it installs alongside other compilers, the bundlers and Bluebird', () =>
    install(applications, tarball, ...COMPILER_PACKAGES, ...BUNDLER_PACKAGES, BLUEBIRD_PACKAGE),
  );
  await check('it works with Bluebird as the global Promise', () => checkBluebird(applications, name, runWithMaster));
  await check(`strict applications compile with TypeScript ${COMPILERS.join(', ')}, with and without @types/node`, () =>
    checkCompilers(applications, name),
  );
  const bundles = await check('esbuild and webpack bundle and minify an application', () =>
    makeBundles(applications, join(folder, 'bundled'), application(name), { hasTopLevelAwait: false }),
  );
  await check('the bundles acquire locks, and detect a deadlock', () => runWithMaster(...bundles));
  const { source, output } = readmeExample(readFileSync(join(ROOT, 'README.md'), 'utf8'));
  const examples = await check("esbuild and webpack bundle and minify the README's example", () =>
    makeBundles(applications, join(folder, 'example'), source, { hasTopLevelAwait: true }),
  );
  await check('the bundles print what the README says', () => runWithMaster('--output', output, ...examples));
  const tested = join(folder, 'tested');
  await check('it installs alongside Jest', () => install(tested, tarball, JEST_PACKAGE));
  await check("an application's tests pass with Jest's default settings", () => checkJest(tested, name, runWithMaster));
  const traced = join(folder, 'traced');
  await check('it installs alongside OpenTelemetry', () => install(traced, tarball, ...TELEMETRY_PACKAGES));
  await check('a service exports a trace and the metrics', () => checkTelemetry(traced, name));
  await check('it installs from a git URL, and acquires a lock', () => checkGit(join(folder, 'from-git'), name));
  await check("the README's lines install it from a clone", () => checkInstallation(join(folder, 'readme'), 'sh'));
}

await inFolder(checkPackage);
