import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { STOP_FIRST } from '../../../../lib/contract/remedies';
import { configErrorOf } from '../../../support/configErrorOf';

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

  for (const [prefix, cause] of [
    ['billing:\n', 'line break'],
    ['billing:\r', 'line break'],
    ['billing: ', 'white space'],
    ['"billing:"', 'quote'],
    ["'billing:'", 'quote'],
    ['`billing:`', 'quote'],
  ] as const) {
    it(`is rejected if it is the prefix ${JSON.stringify(prefix)}, in the options or in a client`, async () => {
      const client = new Redis({ host: 'a', keyPrefix: prefix, lazyConnect: true });
      for (const config of [{ host: 'a', options: { key_prefix: prefix } }, client]) {
        const { message } = await configErrorOf(() => parseConfig(config));
        expect(message)
          .to.include(cause)
          .and.include(STOP_FIRST)
          .and.not.match(/[\r\n]/);
      }
    });
  }

  it('is rejected, without being quoted, if it is a prefix of 10 MB', async () => {
    const { message } = await configErrorOf(() => parseConfig('redis://a', { key_prefix: 'x'.repeat(10_000_000) }));
    expect(message).to.include('options.key_prefix').and.have.length.below(300);
  });
});
