import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ConfigFile } from '../../../lib/cli/configFile';

const CLI = join(__dirname, '../../../lib/cli');

/** Runs a program in a new process with the heap of a small container, and returns what it printed. */
function run(program: string): string {
  const args = ['--require', 'tsx/cjs', '--max-old-space-size=128', '-e', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', cwd: CLI });
  return stdout + stderr;
}

describe('The cost of redlock --config', () => {
  let folder: string;
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'redlock-config-'))));
  after(() => rmSync(folder, { recursive: true }));

  it('includes the YAML parser only if the option is used', () => {
    const file = write('lock.yml', 'connection: redis://host');
    const program = `
      const { parseCommandLine } = require('./commandLine.ts');
      for (const option of [['--connections', 'redis://host'], ['--config', ${JSON.stringify(file)}]]) {
        parseCommandLine(['status', ...option], {});
        console.log(String(require.resolve('yaml') in require.cache));
      }`;

    expect(run(program)).to.equal('false\ntrue\n');
  });

  it('stays within a small heap if the wrong file is just below the limit on its size', () => {
    const files = [
      JSON.stringify({ readings: Array.from({ length: 310_000 }, (_, index) => index % 100) }),
      '['.repeat(1_000_000),
      '['.repeat(50_000),
      '- '.repeat(500_000),
      '[info] a: b: c\n'.repeat(65_000),
      `a0: &a0 { a: 1 }\n${Array.from({ length: 50 }, (_, at) => `a${at + 1}: &a${at + 1} { <<: [*a${at}, *a${at}] }\n`).join('')}`,
      '{{#A}}'.repeat(170_000),
      `a: "${'\\q'.repeat(500_000)}"`,
      `a: &a 1\nb: [${'*a,'.repeat(39_000)}]`,
      `{ ${'a'.repeat(900_000)}: [${'1,'.repeat(4_000)}] }`,
      `a: &a ${'a'.repeat(900_000)}\nb: [${'*a,'.repeat(4_000)}]`,
    ].map((text, index) => write(`wrong-${index}`, text));
    const program = `
      for (const file of ${JSON.stringify(files)}) {
        try { new (require('./configFile.ts').ConfigFile)(file, {}).read(); } catch (error) { console.log(error.message); }
      }`;

    expect(run(program).match(/Check that it is the right file/g)).to.have.lengthOf(files.length);
  });

  it("allows a container's file to have far more settings than its lock may have", () => {
    const lock = { descriptor: 'app:lock:redlock:default:1.0', connection: 'redis://host' };
    const other = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`setting${index}`, 'value']));

    expect(new ConfigFile(write('container.json', JSON.stringify([other, lock], null, 2)), {}).read()).to.eql(lock);
  });
});
