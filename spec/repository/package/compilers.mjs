/** Compiles applications with other versions of TypeScript against the declarations of the package. */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { demand } from './demand.mjs';

const TIMEOUT_MS = 120_000;

/** The oldest version that the README names. It cannot read the types of Node.js 26. */
const OLDEST = '5.2';

/** The oldest version, and the last one of each major version. */
export const COMPILERS = [OLDEST, '5.9', '6.0', '7.1'];

const aliasOf = (version) => `typescript-${version}`;

/** The packages that these checks need. They are installed together with the tarball. */
export const COMPILER_PACKAGES = [
  ...COMPILERS.map((version) => `${aliasOf(version)}@npm:typescript@~${version}`),
  '@types/node@26',
];

const consumer = (name) => `
import { ConfigParams, isLockError, RedisLock, type Lease, type RedisLockConfig } from '${name}';
import Redlock, { ExecutionError, Lock, ResourceLockedError, type RedlockAbortSignal, type Settings } from '${name}/redlock';
import { instrumentLocks } from '${name}/opentelemetry';

instrumentLocks();
const config: RedisLockConfig = { connections: ['redis://127.0.0.1:6381'], options: { retry_timeout: 50 } };
const lock = new RedisLock();
lock.configure(config);
lock.configure(ConfigParams.fromTuples('host', 'localhost'));
// @ts-expect-error a misspelled section
lock.configure({ conections: [] });

export async function use(): Promise<number> {
  await using held: Lease = await lock.acquireLease(null, 'a', 1000);
  try {
    return await lock.withLock(null, ['b', 'c'], 1000, { fencing: true }, async ({ fencingToken, signal }) => {
      signal.throwIfAborted();
      return held.isValid() && !held.signal.aborted ? fencingToken : 0;
    });
  } catch (error) {
    if (!isLockError(error, 'NO_QUORUM')) throw error;
    const code: 'NO_QUORUM' = error.code;
    throw new Error(code);
  }
}

export async function useRedlock(redis: { duplicate(): unknown }, settings: Partial<Settings>): Promise<number> {
  const redlock = new Redlock([redis], settings);
  redlock.on('error', (error) => error instanceof ResourceLockedError || redlock.emit('other', error.message));
  let held: Lock = await redlock.acquire(['a'], 1000, { retryCount: redlock.settings.retryCount + 1 });
  held = await held.extend(2000);
  // @ts-expect-error the value is a string
  const value: number = held.value;
  try {
    return await redlock.using(['b'], 1000, settings, async (signal: RedlockAbortSignal) => {
      if (signal.aborted) throw signal.error;
      return value;
    });
  } catch (error) {
    if (!(error instanceof ExecutionError)) throw error;
    const [first] = await Promise.all(error.attempts);
    return first?.votesAgainst.size ?? 0;
  }
}
`;

/** The last entry has no `moduleResolution`, which makes TypeScript 5 ignore `exports`. */
const RESOLUTIONS = [
  { module: 'nodenext', moduleResolution: 'nodenext', extensions: ['mts', 'cts'], types: [['node'], []] },
  { module: 'esnext', moduleResolution: 'bundler', extensions: ['ts'], types: [[]] },
  { module: 'commonjs', extensions: ['ts'], types: [['node']] },
];

/** Writes a project for each module resolution, with and without Node's types, and pairs it with each compiler. */
function writeProjects(folder, name) {
  return RESOLUTIONS.flatMap(({ module, moduleResolution, extensions, types: typeSets }) =>
    typeSets.flatMap((types) => {
      const project = join(folder, `${module}-${types.length === 0 ? 'bare' : 'node'}`);
      mkdirSync(project);
      for (const extension of extensions) writeFileSync(join(project, `consumer.${extension}`), consumer(name));
      const checks = { strict: true, exactOptionalPropertyTypes: true, skipDefaultLibCheck: true, noEmit: true };
      const compilerOptions = { ...checks, module, moduleResolution, types, target: 'es2022', lib: ['es2022'] };
      writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
      const versions = COMPILERS.filter((version) => version !== OLDEST || types.length === 0);
      return versions.map((version) => ({ project, version }));
    }),
  );
}

async function compile(folder, { project, version }) {
  const tsc = join(folder, 'node_modules', aliasOf(version), 'bin', 'tsc');
  const options = { cwd: folder, timeout: TIMEOUT_MS };
  const failed = await promisify(execFile)(process.execPath, [tsc, '--pretty', 'false', '-p', project], options).then(
    () => null,
    (error) => error,
  );
  demand(failed === null, `TypeScript ${version} in ${project}\n${failed?.stdout}${failed?.stderr}`.trimEnd());
}

/** @param folder where the tarball and {@link COMPILER_PACKAGES} are installed */
export async function checkCompilers(folder, name) {
  const jobs = writeProjects(folder, name);
  const runJobs = async () => {
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) await compile(folder, job);
  };
  await Promise.all(Array.from({ length: availableParallelism() }, runJobs));
}
