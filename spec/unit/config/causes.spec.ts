import { inspect } from 'node:util';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseCommandLine } from '../../../lib/cli/commandLine';
import { parseConfig } from '../../../lib/config/LockConfig';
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
