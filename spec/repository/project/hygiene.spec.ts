import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { minVersion, satisfies } from 'semver';

const ROOT = join(__dirname, '../../..');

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
