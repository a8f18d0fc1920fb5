import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import { expect } from 'chai';
import { build } from 'esbuild';

const ROOT = join(__dirname, '../../..');

describe('The example unit tests', function () {
  this.timeout(300_000);

  /** A project like a user's, whose tests are compiled to JavaScript. */
  let project: string;
  before(() => {
    project = mkdtempSync(join(tmpdir(), 'tests-spec-'));
    symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'));
    writeFileSync(join(project, 'package.json'), '{}');
  });
  after(() => rmSync(project, { recursive: true, force: true }));

  for (const [runner, command, format, summary] of [
    ['jest', [join(ROOT, 'node_modules/jest/bin/jest.js'), '--rootDir=.'], 'cjs', /Tests: +4 passed/],
    ['vitest', [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run'], 'esm', /Tests +4 passed/],
    ['node', ['--test', '--test-reporter=tap'], 'cjs', /^# pass 2$/m],
  ] as const) {
    it(`pass with ${runner}`, async () => {
      const file = `${runner}.test.${format === 'esm' ? 'mjs' : 'js'}`;
      await build({
        entryPoints: [join(ROOT, 'examples', 'tests', `${runner}.test.ts`)],
        outfile: join(project, file),
        ...{ bundle: true, platform: 'node', format, external: ['@jest/globals', 'vitest'] },
        // The bundled packages are CommonJS, and need `require` to load Node's built-in modules.
        ...(format === 'esm' && {
          banner: {
            js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);",
          },
        }),
      });
      const run = [...command, file];
      const { stdout, stderr } = await promisify(execFile)(process.execPath, run, { cwd: project });

      expect(stripVTControlCharacters(stdout + stderr)).to.match(summary);
    });
  }

  it('can make assertions on a lock and a mutex with Vitest and object-inspect', async () => {
    const library = join(project, 'library.js');
    await build({ entryPoints: [join(ROOT, 'lib', 'index.ts')], outfile: library, bundle: true, platform: 'node' });
    // Express depends on object-inspect, with which Tape describes values.
    const test = `import { createRequire } from 'node:module';
      import { expect, test, vi } from 'vitest';
      const require = createRequire(import.meta.url);
      const objectInspect = createRequire(require.resolve('express'))('object-inspect');
      const lock = new (require('./library').RedisLock)('memory://assertions');
      for (const value of [lock, lock.mutex(['a', 'b'])]) {
        test('describes', () => {
          const inspect = vi.spyOn(value, 'inspect');
          const callback = vi.fn();
          callback(value);
          expect(callback).toHaveBeenCalledWith(value);
          expect([value]).toContain(value);
          expect(objectInspect(value)).toContain(value.constructor.name);
          expect(inspect.mock.calls.length).toBe(0);
        }, 60000);
      }`;
    writeFileSync(join(project, 'assertions.test.mjs'), test);
    const vitest = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', 'assertions'];
    const { stdout } = await promisify(execFile)(process.execPath, vitest, { cwd: project });

    expect(stripVTControlCharacters(stdout)).to.match(/Tests +2 passed/);
  });

  it('leave no handle that Jest reports as open', async () => {
    const library = join(project, 'library.js');
    await build({ entryPoints: [join(ROOT, 'lib', 'index.ts')], outfile: library, bundle: true, platform: 'node' });
    // The interval keeps the test's modules from being garbage collected, which would hide their async resources.
    const test = `const lock = new (require('./library').RedisLock)('memory://handles');
      setInterval(() => {}, 60000).unref();
      afterAll(() => lock.close());
      test('locks', () => lock.mutex('key').withLock(() => {}), 60000);`;
    writeFileSync(join(project, 'handles.test.js'), test);
    const jest = [join(ROOT, 'node_modules/jest/bin/jest.js'), '--rootDir=.', '--transform={}', '--detectOpenHandles'];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [...jest, 'handles'], { cwd: project });

    expect(stripVTControlCharacters(stdout + stderr))
      .to.match(/Tests: +1 passed/)
      .and.not.to.contain('open handle');
  });
});
