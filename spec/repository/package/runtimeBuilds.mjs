/** Says which npm package contains a version of Node.js, Bun or Deno, and how to start it. */
import { demand } from './demand.mjs';

export const NEWEST_NODE = 'node@26';

const { arch, platform } = process;

/**
 * The npm packages that contain the binaries for this platform. The packages `node`, `bun` and `deno` are no use here:
 * they fetch their binaries in install scripts, which may be disabled.
 */
const BUILDS = {
  node: {
    source: `${platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node'}-${platform}-${arch}`,
    binary: ['bin', 'node'],
    options: [],
  },
  bun: {
    source: `@oven/bun-${platform}-${arch === 'arm64' ? 'aarch64' : arch}`,
    binary: ['bin', 'bun'],
    options: [],
  },
  deno: {
    source: `@deno/${platform}-${arch}${platform === 'linux' ? '-glibc' : ''}`,
    binary: ['deno'],
    // These options allow only modules that npm has installed.
    options: ['run', '-A', '--no-remote', '--no-lock', '--node-modules-dir=manual'],
  },
};

export function runtimeOf(requested) {
  const [, name, version] = /^(\w+)@(\d+(?:\.\d+)*)$/.exec(requested) ?? [];
  demand(Object.hasOwn(BUILDS, name), `'${requested}' is not node, bun or deno with a version, such as node@24`);
  const { source, binary, options } = BUILDS[name];
  // Each version has its own alias, so that one project can contain several versions of Node.
  const alias = `${name}-${version}`;
  return { requested, dependency: `${alias}@npm:${source}@${version}`, binary: [alias, ...binary], options };
}
