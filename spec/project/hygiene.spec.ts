import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { minVersion, satisfies } from 'semver';

const ROOT = join(__dirname, '../..');
const NOT_OURS: ReadonlySet<string> = new Set(['.git', 'node_modules', 'dist']);

/** All project files, as `/`-separated paths relative to the root. Falls back to walking the folders without git. */
function projectFiles(root: string): string[] {
  const listed = listedByGit(root);
  return (listed.length > 0 ? listed : walk(root)).filter((file) => existsSync(join(root, file)));
}

/** The files that git tracks or would add, so that a problem is found before it is committed. */
function listedByGit(root: string): string[] {
  try {
    const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    const listing = execFileSync('git', args, { cwd: root, stdio: ['ignore', 'pipe', 'ignore'] });
    return listing.toString('utf8').split('\0').filter(Boolean);
  } catch {
    return [];
  }
}

function walk(root: string): string[] {
  return readdirSync(root, { withFileTypes: true })
    .filter((entry) => !NOT_OURS.has(entry.name))
    .flatMap((entry) =>
      entry.isDirectory() ? walk(join(root, entry.name)).map((below) => `${entry.name}/${below}`) : [entry.name],
    );
}

/**
 * `instanceof` is unreliable for a class that may be loaded twice, so only those of lib and its `redlock` are allowed.
 */
function namesForeignClass(text: string): boolean {
  return /\binstanceof (?!MasterError\b|ExecutionError\b|UsageError\b)\w/.test(
    text.replace(/\/\*\*?[^]*?\*\/|\/\/.*/g, ''),
  );
}

interface Lockfile {
  readonly packages: Readonly<Record<string, LockedPackage>>;
}

interface LockedPackage {
  readonly resolved?: string;
  readonly optional?: boolean;
  readonly engines?: { readonly node?: string };
}

/** The packages whose lockfile entry names a host. They could only be installed from that host. */
function hostedPackages(lockfile: Lockfile): string[] {
  return Object.entries(lockfile.packages).flatMap(([path, { resolved }]) =>
    resolved !== undefined && resolved.includes('//') ? [path] : [],
  );
}

/**
 * The packages that do not support the project's minimum Node version. Yarn 1 then refuses to install anything, even
 * from a git URL.
 */
function incompatiblePackages({ packages }: Lockfile): string[] {
  const lowest = minVersion(packages['']?.engines?.node ?? '') ?? '';
  return Object.entries(packages).flatMap(([path, { engines, optional }]) =>
    optional !== true && !satisfies(lowest, engines?.node ?? '*') ? [path] : [],
  );
}

describe('The project', () => {
  const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

  for (const [file, dependency] of [
    ['package-lock.json', 'redlock'],
    ['extras/package-lock.json', 'jest'],
  ] as const) {
    it(`has no registry addresses in ${file}`, () => {
      const lockfile = JSON.parse(read(file)) as Lockfile;

      expect(lockfile.packages).to.include.keys('', `node_modules/${dependency}`);
      expect(hostedPackages(lockfile)).to.deep.equal([]);
    });
  }

  it('depends only on packages that support its minimum Node version', () => {
    const lockfile = JSON.parse(read('package-lock.json')) as Lockfile;

    expect(lockfile.packages['']?.engines?.node).to.be.a('string');
    expect(incompatiblePackages(lockfile)).to.deep.equal([]);
  });
});

describe('An instanceof check for a class that may exist twice', () => {
  it('does not occur in lib', () => {
    const sources = projectFiles(ROOT).filter((file) => file.startsWith('lib/'));
    const found = sources.filter((file) => namesForeignClass(readFileSync(join(ROOT, file), 'utf8')));

    expect(found).to.deep.equal([]);
  });

  it('is found by this spec', () => {
    expect(
      ['a instanceof Error', 'a instanceof ConfigException', 'a instanceof Promise'].map(namesForeignClass),
    ).to.not.include(false);
    expect(namesForeignClass('a instanceof MasterError || b instanceof ExecutionError')).to.equal(false);
  });
});

describe('The checks of the project', () => {
  it('find the same sources with and without git', () => {
    const inLib = (list: readonly string[]): string[] => list.filter((file) => file.startsWith('lib/'));

    expect(walk(ROOT)).to.include.members(inLib(projectFiles(ROOT)));
    expect(walk(ROOT).filter((file) => NOT_OURS.has(file.split('/')[0] ?? ''))).to.deep.equal([]);
  });

  it('find the files of a folder without git', () => {
    const folder = mkdtempSync(join(tmpdir(), 'hygiene-'));
    try {
      for (const path of ['lib/a', 'node_modules/b']) mkdirSync(join(folder, path), { recursive: true });
      for (const path of ['lib/a/A.ts', 'node_modules/b/B.ts', 'C.md']) writeFileSync(join(folder, path), '');

      expect(listedByGit(folder)).to.deep.equal([]);
      expect(projectFiles(folder)).to.have.members(['lib/a/A.ts', 'C.md']);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('find a package with an address in the lockfile', () => {
    const packages = {
      '': {},
      'node_modules/a': { resolved: 'https://registry.example/a/-/a-1.0.0.tgz' },
      'node_modules/b': { resolved: 'git+ssh://git@host.example/b.git#0123456' },
      'node_modules/c': {},
      'node_modules/d': { resolved: 'packages/d' },
    };

    expect(hostedPackages({ packages })).to.deep.equal(['node_modules/a', 'node_modules/b']);
  });

  it('find a package that does not support the minimum Node version', () => {
    const packages = {
      '': { engines: { node: '>=20.19' } },
      'node_modules/a': { engines: { node: '>=22' } },
      'node_modules/b': { engines: { node: '>=20' } },
      'node_modules/c': { engines: { node: '>=22' }, optional: true },
      'node_modules/d': {},
    };

    expect(incompatiblePackages({ packages })).to.deep.equal(['node_modules/a']);
  });
});
