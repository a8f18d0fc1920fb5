import { join } from 'node:path';
import { expect } from 'chai';
import ts from 'typescript';
import { CONNECTION_KEYS } from '../../../lib/config/settings/ConnectionConfig';
import { OPTION_KEYS } from '../../../lib/config/LockOptions';
import { CREDENTIAL_KEYS } from '../../../lib/config/settings/credentials';
import { Programs } from './programs';
import { ROOT, type Block } from '../../support/pages';

const NAME = 'pip-services4-redlock-node';
const HEAD = `import * as library from '${NAME}';\nconst lock = new library.RedisLock();\n`;

const ACCEPTED: Readonly<Record<string, string>> = {
  'one master at the top level': "lock.configure({ host: 'a', port: 6379 });",
  'URIs mixed with sections': "lock.configure({ connections: ['redis://a:6379', { host: 'b', port: '6379' }] });",
  'several URIs in one string': "lock.configure({ connections: 'redis://a:6379,redis://b:6379' });",
  'sections by name':
    "lock.configure({ connections: { a: { host: 'a' } }, credentials: { a: { username: 'u', password: 'p' } } });",
  'sections built with map()':
    "lock.configure({ connections: [1, 2].map((port) => ({ host: 'a', port })), options: { ttl: 5_000 } });",
  'a read-only list': "const all = ['redis://a:1'] as const; lock.configure({ connections: all });",
  TLS: "lock.configure({ connection: { host: 'a', tls: { ca: 'x', servername: 'a' } } }); lock.configure({ host: 'a', tls: true });",
  'one node of a cluster': "lock.configure({ cluster: { host: 'a', port: 7000 } });",
  Sentinels: "lock.configure({ connections: [{ sentinels: ['a:1', { host: 'b', port: 2 }], master_name: 'm' }] });",
  'environment variables, which may be undefined':
    'lock.configure({ uri: process.env.REDIS_URL, password: process.env.REDIS_PASSWORD });',
  'dotted keys': "lock.configure({ 'connection.host': 'a', 'options.retries': 3 });",
  'dotted keys mixed with sections': "lock.configure({ 'connection.host': 'a', options: { quorum: 'majority' } });",
  'Pip.Services parameters': "lock.configure(library.ConfigParams.fromTuples('host', 'a'));",
  'an object of unknown shape': "lock.configure(JSON.parse('{}') as Record<string, unknown>);",
  "an application's own interface":
    'interface Settings { readonly connections: string[]; readonly options: { readonly ttl: number }; }\n' +
    'export const use = (settings: Settings): void => lock.configure(settings);',
  "an application's own class":
    "class Settings { connection = { host: 'a', port: 1 }; options?: { retries?: number } }\nlock.configure(new Settings());",
  'the exported type': "const config: library.RedisLockConfig = { connection: 'redis://a:1' }; lock.configure(config);",
};

/** Each entry has the code, and a word that the compiler's error must contain. */
const REJECTED: Readonly<Record<string, readonly [text: string, named: string]>> = {
  'a misspelled section': ["lock.configure({ conections: ['redis://a:1'] });", 'conections'],
  'a misspelled section next to valid keys': ["lock.configure({ host: 'a', conections: [] });", 'conections'],
  'an option in camel case': ["lock.configure({ host: 'a', options: { retryTimeout: 5 } });", 'retryTimeout'],
  'an option in camel case, alone': ['lock.configure({ options: { retryTimeout: 5 } });', 'retryTimeout'],
  'an option in camel case next to a dotted key': [
    "lock.configure({ 'connection.host': 'a', options: { retryTimeout: 5 } });",
    'retryTimeout',
  ],
  'an unknown connection key': ["lock.configure({ connection: { adress: 'redis://a:1' } });", 'adress'],
  'an unknown connection key in a list': ["lock.configure({ connections: [{ adress: 'redis://a:1' }] });", 'adress'],
  'an unknown connection key in a named section': [
    "lock.configure({ connections: { a: { adress: 'redis://a:1' } } });",
    'adress',
  ],
  'an unknown connection key at the top level': ["lock.configure({ adress: 'redis://a:1' });", 'adress'],
  'an unknown TLS key': ["lock.configure({ host: 'a', tls: { caFile: 'x' } });", 'caFile'],
  'a boolean where a number is expected': [
    "const options: library.RedisLockOptions = { ttl: true };\nlock.configure({ host: 'a', options });",
    "'true'",
  ],
};

/**
 * The keys that the library reads, grouped by the interface that must declare them. A dotted key such as `tls.ca`
 * belongs to the interface of its section.
 */
const TYPES: Readonly<Record<string, readonly string[]>> = {
  RedisConnectionConfig: [...CONNECTION_KEYS.filter((key) => !key.includes('.')), 'path', 'socket', 'database', 'name'],
  RedisTlsConfig: CONNECTION_KEYS.filter((key) => key.startsWith('tls.')).map((key) => key.slice('tls.'.length)),
  RedisCredentialConfig: CREDENTIAL_KEYS,
  RedisLockOptions: [...OPTION_KEYS, 'logger', 'counters'],
};

describe('The TypeScript type of the configuration', function () {
  this.timeout(300_000);
  let found: readonly string[] = [];
  let programs: Programs;
  // All snippets are compiled together. Each gets its own range of 1,000 line numbers, to match errors to snippets.
  const firstLineOf = (index: number): number => 1000 * (index + 1);
  const texts = [...Object.values(ACCEPTED), ...Object.values(REJECTED).map(([text]) => text)];

  before(() => {
    programs = new Programs();
    const blocks = texts.map((text, index): Block => ({
      file: 'types.md',
      language: 'ts',
      line: firstLineOf(index),
      text: HEAD + text,
    }));
    found = programs.check(blocks);
  });
  after(() => programs.remove());

  const errorsOf = (index: number): readonly string[] => {
    const of = (text: string): number => Math.floor(Number(/^types\.md:(\d+)/.exec(text)?.[1]) / 1000) * 1000;
    return found.filter((text) => of(text) === firstLineOf(index));
  };

  for (const [index, title] of Object.keys(ACCEPTED).entries()) {
    it(`accepts ${title}`, () => {
      expect(errorsOf(index)).to.deep.equal([]);
    });
  }

  for (const [index, [title, [, named]]] of Object.entries(REJECTED).entries()) {
    it(`rejects ${title}`, () => {
      expect(errorsOf(Object.keys(ACCEPTED).length + index).join('\n')).to.include(named);
    });
  }

  it('lets an editor complete sections and options', () => {
    const text = `${HEAD}lock.configure({ /*1*/ options: { /*2*/ } });`;
    const block: Block = { file: 'completed.md', language: 'ts', line: 1, text };

    expect(programs.completionsAt('/*1*/', block)).to.include.members([
      'connections',
      'connection',
      'credential',
      'host',
      'uri',
    ]);
    expect(programs.completionsAt('/*2*/', block)).to.have.members([...OPTION_KEYS, 'logger', 'counters']);
  });

  it('does not bury the settings under the methods of ConfigParams', () => {
    const text = `${HEAD}lock.configure({ /*1*/ }); new library.RedisLock({ /*2*/ });`;
    const block: Block = { file: 'completed.md', language: 'ts', line: 1, text };

    for (const cursor of ['/*1*/', '/*2*/']) {
      expect(programs.completionsAt(cursor, block)).to.include('connections').and.not.include('getAsString');
    }
  });

  it('declares exactly the keys that the library reads', () => {
    const file = join(ROOT, 'lib', 'config', 'RedisLockConfig.ts');
    const source = ts.createSourceFile(file, ts.sys.readFile(file) ?? '', ts.ScriptTarget.Latest);
    const interfaces = source.statements.filter(ts.isInterfaceDeclaration);
    const keys = interfaces.map(({ name, members }): [string, string[]] => [
      name.text,
      members.flatMap((member) =>
        member.name !== undefined && ts.isIdentifier(member.name) ? [member.name.text] : [],
      ),
    ]);

    const typed = new Map(keys);
    for (const [name, read] of Object.entries(TYPES)) expect(typed.get(name), name).to.have.members([...read]);
  });
});
