/** Checks the files in the tarball, and its package.json. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import ts from 'typescript';
import { demand } from './demand.mjs';
import { ROOT } from './tarball.mjs';

const DOCUMENTS = ['CHANGELOG.md', 'CONTRIBUTING.md', 'LICENSE', 'README.md', 'SECURITY.md', 'package.json'];
/** The files that users copy. They include TypeScript sources, and tests for users' own code. */
const EXAMPLE = /^(examples\/|docker\/docker-compose\.dev\.yml$)/;
/** The README links to the manual with relative paths, so the package includes all of it. */
const MANUAL = join(ROOT, 'docs');
const TEST_FILE = /(^|\/)(spec|tests?|__tests__)\/|[.-](spec|test)\./;
/** Rollup appends `$1` to a top-level name that two modules use. A constant that holds no function is never seen. */
const RENAMED =
  /^(?:declare |abstract |async )*(?:function\*?|class|interface|type|enum|(?:const|let)(?= \S+ = (?:async |\(.*=>|function|class))) (\w+\$\w+)/gm;
/** Installing the package, and packing it into a serverless function, take longer with every file. */
const MAX_FILES = 99;
/** This limit catches stray files, such as a build's leftovers. npm counts 1 MB as 10^6 bytes. */
const MAX_UNPACKED_BYTES = 2_000_000;
const NEVER_DECLARED = ['redlock', 'ioredis', '@opentelemetry'];

function filesBelow(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)).replaceAll(sep, '/'));
}

/** @param linked the paths that the manual links to, which include a few sources, for their doc comments */
export function checkFileList(allFiles, linked) {
  demand(allFiles.length <= MAX_FILES, `the tarball contains ${allFiles.length} files, more than ${MAX_FILES}`);
  const isLinkedSource = (file) => file.startsWith('lib/') && linked.includes(file);
  const files = allFiles.filter(
    (file) => !EXAMPLE.test(file) && file !== 'spec/bench/README.md' && !isLinkedSource(file),
  );
  const documents = [...DOCUMENTS, ...filesBelow(MANUAL).map((file) => `docs/${file}`)];
  const missing = documents.filter((file) => !files.includes(file));
  demand(missing.length === 0, `the tarball lacks ${missing.join(', ')}`);
  const strays = files.filter((file) => !documents.includes(file) && !file.startsWith('dist/'));
  demand(strays.length === 0, `the tarball contains more than dist/, the manual and examples: ${strays.join(', ')}`);
  const tests = files.filter((file) => TEST_FILE.test(file));
  demand(tests.length === 0, `the tarball contains test files: ${tests.join(', ')}`);
  const sources = files.filter((file) => /\.[cm]?tsx?$/.test(file) && !/\.d\.[cm]?ts$/.test(file));
  demand(sources.length === 0, `the tarball contains sources: ${sources.join(', ')}`);
}

export function checkSize(installed, files) {
  const bytes = files.reduce((sum, file) => sum + statSync(join(installed, file)).size, 0);
  demand(bytes <= MAX_UNPACKED_BYTES, `the package has ${bytes} bytes unpacked, more than ${MAX_UNPACKED_BYTES}`);
}

/** An example that imports `lib/` or a test helper works in the repository, but not for a user who copies it. */
export function checkExampleImports(installed, files) {
  const sources = files.filter((file) => EXAMPLE.test(file) && /\.m?ts$/.test(file));
  demand(sources.length > 0, 'the tarball contains no examples');
  for (const file of sources) {
    const { importedFiles } = ts.preProcessFile(readFileSync(join(installed, file), 'utf8'));
    for (const { fileName } of importedFiles.filter(({ fileName }) => fileName.startsWith('.'))) {
      const target = `${posix.join(posix.dirname(file), fileName)}.ts`;
      demand(files.includes(target), `${file} imports ${fileName}, which is not in the tarball`);
    }
  }
}

/** A stack trace must name each function as the sources do. A source map would refer to files that the package lacks. */
export function checkBuilt(installed, files) {
  const read = (file) => readFileSync(join(installed, file), 'utf8');
  const built = files.filter((file) => /^dist\/.*\.(js|d\.ts)$/.test(file));
  const renamed = built.flatMap((file) => [...read(file).matchAll(RENAMED)].map(([, name]) => name));
  demand(renamed.length === 0, `the bundler renamed ${renamed.join(', ')}; give each a name that is unique in lib/`);

  const mapped = files.filter(
    (file) => file.endsWith('.map') || (built.includes(file) && read(file).includes('sourceMappingURL')),
  );
  demand(mapped.length === 0, `the tarball contains or refers to source maps: ${mapped.join(', ')}`);
}

export function checkExports(manifest, files) {
  const targets = [manifest.main, manifest.types];
  const visit = (name, value) => {
    if (typeof value === 'string') return void targets.push(value);
    const named = Object.keys(value).filter((key) => !key.startsWith('.') && typeof value[key] === 'string');
    // Node uses the first condition that applies, so `types` has no effect after `default`.
    demand(named.length === 0 || named[0] === 'types', `exports${name} does not put 'types' first`);
    for (const [key, nested] of Object.entries(value)) visit(`['${key}']`, nested);
  };
  demand(typeof manifest.exports?.['.'] === 'object', `exports has no conditions for '.', so it cannot name its types`);
  visit('', manifest.exports);
  const commands = Object.values(manifest.bin);
  // npm publish drops a command whose path starts with './'.
  demand(!commands.some((path) => path.startsWith('./')), `the path of a command begins with './'`);
  targets.push(...commands);
  const missing = targets.filter((target) => !files.includes(String(target).replace(/^\.\//, '')));
  demand(missing.length === 0, `package.json points to files that are not in the tarball: ${missing.join(', ')}`);
}

/** Checks only the declarations that are reachable from the entry points, because applications see no others. */
export function checkDeclarations(installed) {
  const pending = ['index.d.ts', 'redlock.d.ts', 'redlock.d.mts', 'opentelemetry.d.ts'];
  const reached = new Set();
  for (let file = pending.pop(); file !== undefined; file = pending.pop()) {
    if (reached.has(file)) continue;
    reached.add(file);
    const text = readFileSync(join(installed, 'dist', file), 'utf8');
    const { importedFiles, typeReferenceDirectives } = ts.preProcessFile(text);
    const names = [...importedFiles, ...typeReferenceDirectives].map(({ fileName }) => fileName);
    const found = NEVER_DECLARED.find((name) => names.some((imported) => imported.split('/')[0] === name));
    demand(found === undefined, `dist/${file} imports '${found}': its types would become part of this package's API`);
    pending.push(
      ...names
        .filter((name) => name.startsWith('.'))
        .map((name) => `${posix.join(posix.dirname(file), name.replace(/\.js$/, ''))}.d.ts`),
    );
  }
  demand(reached.size > 3, 'the entry points declare nothing');
}

/** Includes the names of types, which loading the module would not show. */
function exportedNames(file) {
  const program = ts.createProgram([file], { noLib: true, types: [] });
  const checker = program.getTypeChecker();
  return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file))).map(({ name }) => name);
}

/** The name `Redlock` is the only addition. Users of the fork `@sesamecare-oss/redlock` import the class by it. */
export function checkRedlockNames(installed) {
  const expected = [...exportedNames(join(ROOT, 'node_modules', 'redlock', 'dist', 'index.d.ts')), 'Redlock'];
  for (const file of ['redlock.d.ts', 'redlock.d.mts']) {
    const names = exportedNames(join(installed, 'dist', file));
    const missing = expected.filter((name) => !names.includes(name));
    demand(missing.length === 0, `dist/${file} does not export ${missing.join(', ')}`);
    const added = names.filter((name) => !expected.includes(name));
    demand(added.length === 0, `dist/${file} exports ${added.join(', ')}, which redlock does not`);
  }
}
