import { expect } from 'chai';
import { useWording } from '../../support/wording';
import { CACHE, LOCK, readFile, refusalOf } from './readFile';

const expectWording = useWording(__filename);
const withPassword = (yaml: string): string => `${LOCK}  credential:\n    password: ${yaml}\n`;
const passwordOf = (yaml: string, env: NodeJS.ProcessEnv): unknown =>
  (readFile(withPassword(yaml), env) as { credential: { password: unknown } }).credential.password;

describe("A variable in a container's file", () => {
  for (const yaml of ['{{A}}', '{{{A}}}', '{{ A }}', '"{{A}}"', "'{{{A}}}'", '{{a}}', '{{B}}{{{C}}}', 'se{{C}}']) {
    it(`is filled in as ${yaml}`, () =>
      expect(passwordOf(yaml, { A: 'secret', B: 'se', C: 'cret' })).to.equal('secret'));
  }

  it('is filled in within brackets, in JSON, and behind an alias', () => {
    const env = { HOST: 'a', PORT: '6380' };
    const expected = { connection: { host: 'a', port: 6380 } };
    expect(readFile('connection: { host: {{HOST}}, port: {{PORT}} }', env)).to.eql(expected);
    expect(readFile('{"connection": {"host": "{{{HOST}}}", "port": {{PORT}} }}', env)).to.eql(expected);
    expect(readFile(`${CACHE}  a: &a {{HOST}}\n${LOCK}  options: { owner: *a }`, env)).to.deep.include({
      options: { owner: 'a' },
    });
  });

  for (const value of [
    'a"b\\n',
    "it's #1: [a]",
    'a\n  db: 2',
    '007',
    'null',
    '{{B}} ${B} $& \ufdd0\ufdd0B\ufdd1',
    '',
  ]) {
    it(`keeps the text ${JSON.stringify(value)} in double quotes and three braces`, () => {
      expect(passwordOf('"{{{A}}}"', { A: value, B: 'b' })).to.equal(value);
    });
  }

  for (const [yaml, value] of [
    ['{{A}}', 'hunter2 #1'],
    ['{{A}}', 'hunter2\n    db: 2'],
    ['{{A}}', '"hunter2"'],
    ['{{A}}', '!hunter2'],
    ['{{A}}', '[hunter2]'],
    ['{{A}}', '@hunter2'],
    ['{{{A}}}', 'hunter2\\'],
    ['"{{A}}"', 'hunter2\\n'],
    ['"{{A}}"', 'hunter2"'],
    ["'{{A}}'", "hunter2''"],
  ] as const) {
    it(`is refused as ${yaml} if YAML would read ${JSON.stringify(value)} as syntax`, () => {
      expectWording(refusalOf(withPassword(yaml), { A: value }), 'syntax').to.include('line 4: credential.password');
    });
  }

  it('is refused if a comma would end it, or if YAML would turn it into another number', () => {
    expect(refusalOf('{ host: a, password: {{A}} }', { A: 'a,hunter2' })).to.include('syntax');
    expect(refusalOf(withPassword('{{A}}'), { A: '007' })).to.include('password needs quotes');
  });

  it('stays text after !!str', () => expect(passwordOf('!!str {{A}}', { A: '007' })).to.equal('007'));

  it('is refused if it is not set', () => {
    expectWording(refusalOf(withPassword('"{{{SECRET}}}"'))).to.match(/line 4: credential.password .*SECRET/);
  });

  it('is refused if two of its spellings have different values', () => {
    expectWording(refusalOf(withPassword('{{AB}}'), { AB: 'hunter2', ab: 'other' })).to.include('AB or ab');
    expect(passwordOf('{{AB}}', { AB: '', ab: 'secret', Ab: 'secret' })).to.equal('secret');
  });

  it('is refused in a name', () => expectWording(refusalOf(`${LOCK}  {{A}}: 1\n`, { A: 'db' })).to.include('line 3'));

  it('need not be set for a comment or another component', () => {
    expect(readFile(`${CACHE}  a: {{A}}\n${LOCK}  # b: {{B}}\n`)).to.have.all.keys('descriptor', 'connection');
  });
});
