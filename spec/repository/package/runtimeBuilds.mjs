/** Says where a version of Bun or Deno comes from, and how to start it. Node.js is the one that is running. */
import { join } from 'node:path';
import { demand } from './demand.mjs';

const { arch, platform } = process;

/**
 * The npm packages in which the makers of Bun and Deno publish the binaries for this platform. The packages `bun` and
 * `deno` are no use here: they fetch their binaries in install scripts, which may be disabled.
 */
const BUILDS = {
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

/**
 * @param project the project into which the caller installs the `packages`
 * @returns the npm packages that the runtime needs, and the command that starts it once those are installed
 */
export function prepareRuntime(requested, project) {
  if (requested === 'node') return { requested, packages: [], command: [process.execPath] };

  const [, name, version] = /^(\w+)@(\d+(?:\.\d+)*)$/.exec(requested) ?? [];
  demand(Object.hasOwn(BUILDS, name), `'${requested}' is neither node, nor bun or deno with a version, such as bun@1`);
  const { source, binary, options } = BUILDS[name];
  // Each version has its own alias, so that one project can contain several versions of a runtime.
  const alias = `${name}-${version}`;
  const command = [join(project, 'node_modules', alias, ...binary), ...options];
  return { requested, packages: [`${alias}@npm:${source}@${version}`], command };
}
