/**
 * `npm run extras`: installs the packages of `extras/package.json` unless they are up to date. The commands that need
 * them run this script first. They are not among the project's development dependencies, because npm installs all of
 * those whenever someone installs the library from a git URL.
 */
import { execSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

const ROOT = join(__dirname, '..');
const EXTRAS = join(ROOT, 'extras');
const LOCKFILE = join(EXTRAS, 'package-lock.json');
/** A copy of the lockfile as it was at the last complete installation. */
const INSTALLED_LOCKFILE = join(EXTRAS, 'node_modules', '.installed-lock.json');

const read = (file: string): string => readFileSync(file, 'utf8');

function install(): void {
  if (existsSync(INSTALLED_LOCKFILE) && read(INSTALLED_LOCKFILE) === read(LOCKFILE)) return;
  console.error('Installing the packages of extras/package.json');
  // `npm run` exports its settings as variables, which would take precedence over extras/.npmrc.
  const command = 'npm ci --include=dev --legacy-peer-deps --no-audit --no-fund --loglevel=error';
  // The output goes to stderr, because the calling command may print a result that is redirected to a file.
  execSync(command, { cwd: EXTRAS, stdio: ['ignore', 2, 2] });
  copyFileSync(LOCKFILE, INSTALLED_LOCKFILE);
}

/**
 * Links the packages into the project's `node_modules`, where Node, TypeScript and esbuild find them from every folder.
 * `npm ci` and `npm install` remove these links, so they are checked on every run.
 */
function link(): void {
  const { devDependencies } = JSON.parse(read(join(EXTRAS, 'package.json'))) as { devDependencies: object };
  for (const name of Object.keys(devDependencies)) {
    const path = join(ROOT, 'node_modules', name);
    const target = join(EXTRAS, 'node_modules', name);
    // Another command may be loading the package, and would miss it while its link is replaced.
    if (existsSync(path) && realpathSync(path) === realpathSync(target)) continue;
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { recursive: true, force: true });
    // The link is relative, or a copy of the checkout would load the packages of the original. On Windows, Node makes it
    // absolute, as a junction requires.
    symlinkSync(relative(dirname(path), target), path, 'junction');
  }
}

install();
link();
