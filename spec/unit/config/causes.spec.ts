import { inspect } from 'node:util';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseCommandLine } from '../../../lib/cli/commandLine';
import { parseConfig } from '../../../lib/config/LockConfig';
import { parseFile } from './parseFile';
import { configErrorOf } from '../../support/configErrorOf';
import { resolveMasters } from '../../support/resolveMasters';

describe('The error for a bad configuration', () => {
  const upstash = { exec: () => {}, client: { baseUrl: 'https://example.invalid' } };
  const causes: [title: string, config: unknown, cause: RegExp][] = [
    ['a URI in quotes', '"redis://:hunter2@a"', /quotes/],
    ['a list in quotes', { connections: "'redis://a,redis://b'" }, /quotes/],
    ['a URI setting in typographic quotes', { uri: '\u201credis://:hunter2@a\u201d' }, /quotes/],
    ['a quote after a URI', 'redis://a"', /quotes/],
    ['a host in quotes', { host: '"a"' }, /quotes/],
    ['a number in quotes', { host: 'a', db: '"2"' }, /quotes/],
    ['a time with a unit', { host: 'a', options: { ttl: '30s' } }, /milliseconds/],
    ['a newline after the password in a URI', 'redis://:hunter2\n@a', /newline/],
    ['a missing space after the only option', { host: 'a', options: 'ttl:hunter2' }, /colon and a space/],
    ['a function as the logger', { host: 'a', logger: console.log }, /^logger is a function.*logger: console/],
    ['an empty string', '', /empty/],
    ['a comma after the last URI', 'redis://a,', /empty.*comma/],
    ['an unset variable in a list', ['redis://a', undefined], /empty.*variable/],
    ['an empty Sentinel', { sentinels: 'a,,b', master_name: 'm' }, /empty entry/],
    ['an empty node in a cluster URI', 'redis-cluster://a,,b', /empty entry/],
    ['a REST URL', { url: 'https://u:hunter2@example.invalid', token: 'hunter2' }, /HTTP.*rediss:/],
    ['a REST client', upstash, /HTTP.*rediss:/],
  ];
  for (const [title, config, cause] of causes) {
    it(`names the cause for ${title}`, async () => {
      const error = await configErrorOf(() => parseConfig(config));
      expect(error.message).to.match(cause);
      expect(inspect(error)).not.to.include('hunter2');
    });
  }

  it('names the variable or the flag of the command whose URIs are in quotes', () => {
    const uris = '"redis://:hunter2@a"';
    expect(() => parseCommandLine(['status'], { REDLOCK_CONNECTIONS: uris })).to.throw(/^REDLOCK_CONNECTIONS.*quotes/);
    expect(() => parseCommandLine(['status', '--connections', uris], {})).to.throw(/^--connections.*quotes/);
  });
});

describe('A password with stray characters', () => {
  const configs: [title: string, config: () => unknown, cause: string][] = [
    ['a connection', () => ({ host: 'a', password: 'hunter2\n' }), 'newline'],
    ['a function', () => ({ host: 'a', credential: { password: () => 'hunter2\r\n' } }), 'newline'],
    ['a client', () => new Redis({ password: 'hunter2\n', lazyConnect: true }), 'newline'],
    ['the Sentinels', () => ({ sentinels: 'a', master_name: 'm', sentinel_password: 'hunter2\n' }), 'newline'],
    ['a cluster', () => ({ cluster: 'a', password: '"hunter2"' }), 'quotes'],
  ];
  for (const [title, config, cause] of configs) {
    it(`causes one warning when it comes from ${title}`, async () => {
      const warnings: string[] = [];
      await resolveMasters(null, parseConfig(config()), null, null, (warning) => warnings.push(warning));
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.include(cause).and.not.include('hunter2');
    });
  }
});

describe('A configuration file', () => {
  const text = 'host: a\noptions:\n  key_prefix: café\n';
  const encodings: Readonly<Record<string, string | Buffer>> = {
    'UTF-8 with a byte order mark': `\ufeff${text}`,
    'UTF-16 LE': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16 BE': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    'CR line endings': text.replaceAll('\n', '\r'),
  };
  for (const [title, content] of Object.entries(encodings)) {
    it(`is read in ${title}`, () => expect(parseFile(content).options.keyPrefix).to.equal('café'));
  }

  it('may have a non-breaking space in a comment and within a value', () => {
    const config = parseFile('# Note:\u00a0shared\nhost: a\npassword: a\u00a0b\noptions:\n  key_prefix: "a:\u00a0b"\n');
    expect(config.options.keyPrefix).to.equal('a:\u00a0b');
  });

  const causes: [title: string, content: string | Buffer, cause: RegExp][] = [
    ['is empty', '', /empty/],
    ['has only comments', '# host: a\n', /empty/],
    ['is plain text', 'redis://:hunter2@a\n', /plain text/],
    ['is UTF-16 without a byte order mark', Buffer.from(text, 'utf16le'), /UTF-16/],
    ['has a value in Latin-1', Buffer.from(text, 'latin1'), /UTF-8/],
    ['has a value that ends with a colon', 'host: a\npassword: hunter2:\n', /line 2.*quotes/],
    ['has a value that begins with @', 'host: a\npassword: @hunter2\n', /line 2.*quotes/],
    ['is an env file', '# Redis\nREDLOCK_CONNECTIONS=redis://:hunter2@a\nA=1\n', /env file.*REDLOCK_CONNECTIONS/],
    ['is a shell script', 'export REDIS_URL="redis://:hunter2@a"\n', /env file.*REDLOCK_CONNECTIONS/],
    ['has a non-breaking space after a colon', 'host: a\npassword:\u00a0hunter2\n', /non-breaking space on line 2/],
    ['has a non-breaking space before a colon', 'host: a\ndb\u00a0: 2\n', /non-breaking space on line 2/],
    ['has a non-breaking space after a dash', 'connections:\n-\u00a0redis://a\n', /non-breaking space on line 2/],
    [
      'is indented with non-breaking spaces',
      'host: a\noptions:\n\u00a0\u00a0ttl: 10\n',
      /non-breaking space on line 3/,
    ],
    ['has a non-breaking space in JSON', '{"host": "a",\n"password":\u00a0"hunter2"}', /non-breaking space on line 2/],
    ['is indented with tabs', 'options:\n\tttl: 10\n', /line 2.*tabs/],
    ['has a tab below the first key of a list item', '- descriptor: "a"\n\tpassword: hunter2\n', /line 2.*tabs/],
    ['has a tab inside brackets', 'connections: [\n\ta,\n\tb]\n', /line 2.*tabs/],
    ['lacks a comma in JSON, which allows tabs', '# Locks\n{\n\t"host": "a"\n\t"db": 1\n}', /line 4.*comma/],
    ['has a duplicate key', 'host: a\ndb: 1\ndb: 2\n', /line 3.*twice/],
    ['has an unknown alias', 'password: *hunter2\n', /alias/],
    ['has an alias that contains itself', 'options: &a\n  more: *a\n', /too large/],
    ['has an empty list item', '- redis://a\n-\n', /connections\.1 is empty/],
    ['has too many settings', Array.from({ length: 5001 }, (_, index) => `k${index}: 1\n`).join(''), /too large/],
    ['has too many bytes', '#'.repeat(1024 * 1024 + 1), /too large/],
  ];
  for (const [title, content, cause] of causes) {
    it(`is rejected with the cause if it ${title}`, () => {
      const thrown = expect(() => parseFile(content)).to.throw(cause);
      thrown.with.property('code').oneOf(['USAGE', 'BAD_OPTION', 'BAD_CONNECTION']);
      expect(() => parseFile(content))
        .to.throw()
        .with.property('message')
        .not.include('hunter2');
    });
  }
});
