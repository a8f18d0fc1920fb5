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

describe("Another tag in a container's file", () => {
  const [IF, END] = ['# {{#if A}}\n', '# {{/if}}\n'];
  for (const [title, text, line] of [
    ['around a setting', `${LOCK}{{#if A}}\n  db: 1\n{{/if}}\n`, 3],
    ['in comments around a setting', `${LOCK}  options:\n${IF}    key_prefix: a\n${END}`, 4],
    ['around the first setting', `${IF}- options: { key_prefix: a }\n${END}${LOCK.replace('-', ' ')}`, 3],
    ['around alternatives', `${LOCK}${IF}  db: 1\n${END}# {{^A}}\n  db: 2\n# {{/A}}\n`, 5],
    ['around a default value', `${LOCK}  db: {{A}}{{^A}}1{{/A}}\n`, 3],
    ['around a whole value', `${LOCK}  db: {{ #if A }}1{{ /if }}\n`, 3],
    ['around the value of an anchor', `${CACHE}  o: &o\n${IF}    ttl: 100\n${END}${LOCK}  options: *o\n`, 5],
    ['around an anchor and a comment', `${CACHE}${IF}  a: &a 1 # {{! note }}\n${END}${LOCK}  db: *a\n`, 4],
    ['within the value of an anchor', `${CACHE}  a: &a 1{{#A}}0{{/A}}\n${LOCK}  db: *a\n`, 2],
    ['that includes a file', withPassword('"{{> secret}}"'), 4],
  ] as const) {
    it(`is refused ${title}`, () => expect(refusalOf(text, { A: '1' })).to.match(new RegExp(`line ${line}\\b.* tag`)));
  }

  for (const [title, text] of Object.entries({
    'the whole lock': `${CACHE}{{#if A}}\n${LOCK}{{/if}}\n`,
    'other components': `{{#if A}}\n${CACHE}{{/if}}\n${LOCK}${IF}${CACHE}${END}`,
    'the settings of another component': `${CACHE}${IF}  a: 1\n${END}  a: {{B}}{{^B}}2{{/B}}\n${LOCK}`,
    'a component after an anchor': `${CACHE}  a: &a redis://a\n${IF}${CACHE}${END}${LOCK.replace('redis://a', '*a')}`,
  })) {
    it(`is accepted around ${title}`, () => expect(readFile(text)).to.include({ connection: 'redis://a' }));
  }
});
