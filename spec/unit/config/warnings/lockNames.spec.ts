import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { parseFile } from '../parseFile';
import { configErrorOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';

const expectWording = useWording(__filename);

describe('A mistyped setting that would name another lock', () => {
  const sections: [config: object, key: string, code: string][] = [
    [{ host: 'a', options: { key_prefix: { billing: null } } }, 'options.key_prefix', 'BAD_OPTION'],
    [{ host: 'a', options: { key_prefix: ['billing'] } }, 'options.key_prefix', 'BAD_OPTION'],
    [{ host: 'a', 'options.keyPrefix.billing': null }, 'options.keyPrefix', 'BAD_OPTION'],
    [{ host: 'a', key_prefix: { billing: null } }, 'key_prefix', 'BAD_OPTION'],
    [{ host: 'a', options: { 'key_prefix:billing': null } }, 'options.key_prefix', 'BAD_OPTION'],
    [{ host: 'a', options: 'key_prefix:billing' }, 'options.key_prefix', 'BAD_OPTION'],
    [{ host: 'a', db: { 2: null } }, 'db', 'BAD_CONNECTION'],
    [{ connection: { host: 'a', db: [2] } }, 'connection.db', 'BAD_CONNECTION'],
    [{ connection: { host: 'a', 'db:2': null } }, 'connection.db', 'BAD_CONNECTION'],
    [{ connections: [{ host: 'a', port: { 7000: null } }] }, 'connections.0.port', 'BAD_CONNECTION'],
  ];
  for (const [config, key, code] of sections) {
    it(`is rejected in ${JSON.stringify(config)}`, async () => {
      const error = await configErrorOf(() => parseConfig(config));
      expect([error.code, error.details.get('key')]).to.deep.equal([code, key]);
    });
  }

  const emptySections: [config: object, key: string][] = [
    [{ host: 'a', options: { key_prefix: {} } }, 'options.key_prefix'],
    [{ host: 'a', options: { key_prefix: [] } }, 'options.key_prefix'],
    [{ host: 'a', 'options.quorum': {} }, 'options.quorum'],
    [{ host: 'a', db: {} }, 'db'],
    [{ connections: [{ host: 'a', port: [] }] }, 'connections.0.port'],
  ];
  for (const [config, key] of emptySections) {
    it(`causes a warning in ${JSON.stringify(config)}`, () => {
      const { warnings } = parseConfig(config);
      expectWording(warnings.join().replace(key, 'KEY'), 'an empty section').to.include('KEY');
    });
  }

  for (const prefix of ['{billing}:', '{billing}', '[billing]', '{}', '#billing', '&billing', '!billing', 'a // b']) {
    it(`is rejected in YAML as key_prefix: ${prefix}, and accepted in quotes`, () => {
      const head = 'connection: redis://a\noptions:\n  key_prefix: ';
      expect(() => parseFile(`${head}${prefix}\n`)).to.throw(/quotes/);
      expect(parseFile(`${head}"${prefix}"\n`).options.keyPrefix).to.equal(prefix);
    });
  }

  for (const text of [
    '{ "host": "a", "options": {\n// Shared with billing\n"key_prefix": "billing:" } }',
    '{ "host": "a",\n/* Shared */ "db": 2 }',
    '{ "host": "a",\n"db": 2 // Shared\n}',
    '\n// Shared\n{ "host": "a", "db": 2 }',
  ]) {
    it(`is rejected as a comment in ${JSON.stringify(text)}`, () => {
      expect(() => parseFile(text)).to.throw(/comment.* line 2/);
    });
  }

  it('is not confused with slashes in a value, a YAML comment or a blank prefix', () => {
    expect(parseFile('{ "uri": "redis://a", "options": { "key_prefix": "a // b" } }').warnings).to.deep.equal([]);
    expect(parseFile('{ uri: unix:///run/redis.sock } # a // b').warnings).to.deep.equal([]);
    expect(parseFile('host: a\noptions:\n  key_prefix: # none\n').options.keyPrefix).to.equal('');
  });

  for (const [prefix, cause] of [
    ['billing:\n', 'line break'],
    ['billing:\r', 'line break'],
    ['billing: ', 'white space'],
    ['"billing:"', 'quotes'],
    ["'billing:'", 'quotes'],
    ['`billing:`', 'quotes'],
  ] as const) {
    it(`is used unchanged, with a warning, if it is the prefix ${JSON.stringify(prefix)}`, () => {
      const { options, warnings } = parseConfig('redis://a', { key_prefix: prefix });
      expect(options.keyPrefix).to.equal(prefix);
      expect(warnings).to.have.length(1);
      expect(warnings[0])
        .to.include(cause)
        .and.not.match(/[\r\n]/);
    });
  }
});
