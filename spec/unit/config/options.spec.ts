import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { type LockOptions, OPTION_KEYS, quorumSize } from '../../../lib/config/LockOptions';
import { ConfigParams } from '../../../lib/contract/ConfigParams';
import { configErrorOf, configMessageOf } from '../../support/configErrorOf';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const optionsOf = (options: Record<string, unknown>): LockOptions => parseConfig({ options }).options;

const MAX_VALUE = 2147483647;

/** The options that are whole numbers, with their ranges. */
const INTEGER_OPTIONS: [key: string, field: keyof LockOptions, min: number, max: number][] = [
  ['retries', 'retries', -1, MAX_VALUE],
  ['retry_timeout', 'retryTimeoutMs', 1, MAX_VALUE],
  ['retry_jitter', 'retryJitterMs', 0, MAX_VALUE],
  ['quorum', 'quorum', 1, MAX_VALUE],
  ['node_timeout', 'nodeTimeoutMs', 10, MAX_VALUE],
  ['connect_timeout', 'connectTimeoutMs', 10, MAX_VALUE],
  ['outage_timeout', 'outageTimeoutMs', 0, MAX_VALUE],
  ['ttl', 'ttlMs', 10, MAX_VALUE],
  ['restart_guard', 'restartGuardMs', 0, MAX_VALUE],
];

const FLAGS: [key: string, field: keyof LockOptions][] = [
  ['durable', 'durable'],
  ['allow_eviction', 'allowEviction'],
  ['notify', 'notify'],
];

describe('The options in a configuration', () => {
  it('are frozen, and the same for every form of an empty configuration', () => {
    for (const source of [{}, new ConfigParams()]) {
      const { options } = parseConfig(source);
      expect(options).to.deep.equal(optionsOf({}));
      expect(options).to.be.frozen;
    }
  });

  it('default retry_jitter to half of retry_timeout', () => {
    expect(optionsOf({ retry_timeout: 75 }).retryJitterMs).to.equal(37);
    expect(optionsOf({ retry_timeout: 75, retry_jitter: 10 }).retryJitterMs).to.equal(10);
  });

  for (const [key, field, min, max] of INTEGER_OPTIONS) {
    it(`accept for ${key} a whole number from ${min} to ${max}`, async () => {
      expect(optionsOf({ [key]: min })[field]).to.equal(min);
      expect(optionsOf({ [key]: ` ${max} ` })[field]).to.equal(max);
      const bad = [min - 1, max + 1, '12abc', '1.5', 1.5, '0x10', '1e3', 'NaN', '--1'];
      for (const value of bad) {
        const error = await configErrorOf(() => optionsOf({ [key]: value }));
        const shown = String(value);
        expect(error.code, String(value)).to.equal('BAD_OPTION');
        const bound = error.details.getAsString('bound');
        expect(error.message).to.include(`options.${key} `).and.include(`'${shown}'`).and.include(bound);
        expect({ ...error.details }).to.deep.equal({ key: `options.${key}`, value: shown, bound });
        expectWording(bound.replace(` ${min} `, ' MIN ').replace(` ${max}`, ' MAX'), 'a range').to.match(/MIN.*MAX/);
      }
    });
  }

  for (const blank of ['', ' ', '\n', null, undefined, [], {}]) {
    it(`ignore the value ${JSON.stringify(blank)}`, () => {
      expect(optionsOf(Object.fromEntries(OPTION_KEYS.map((key) => [key, blank])))).to.deep.equal(optionsOf({}));
    });
  }

  const names: [written: string, key: string][] = [
    ['retryCount', 'retries'],
    ['retry_count', 'retries'],
    ['retryDelay', 'retry_timeout'],
    ['retry_delay', 'retry_timeout'],
    ['retryJitter', 'retry_jitter'],
    ['driftFactor', 'drift_factor'],
  ];
  for (const [written, key] of names) {
    it(`accept ${written}, which is the name of ${key} in redlock`, async () => {
      const value = key === 'drift_factor' ? 0.5 : 7;
      expect(optionsOf({ [written]: value })).to.deep.equal(optionsOf({ [key]: value }));
      expect(optionsOf({ [written]: value, [key]: '' })).to.deep.equal(optionsOf({ [key]: value }));
      expect(parseConfig({ options: { [written]: value } }).warnings).to.deep.equal([]);
      expect(await configMessageOf(() => optionsOf({ [written]: 'x' }), 'BAD_OPTION')).to.match(
        RegExp(`${written} .*'x'`),
      );
      const both = await configErrorOf(() => optionsOf({ [written]: value, [key]: value }));
      expect(both.code).to.equal('BAD_OPTION');
      expectWording(both.message.replace(written, 'ALIAS').replace(key, 'KEY'), 'both names').to.match(/ALIAS.*KEY/);
      expect({ ...both.details }).to.include({ value: String(value) });
    });
  }

  it('accept for drift_factor a number that is at least 0 and less than 1', async () => {
    const good: [unknown, number][] = [
      [0, 0],
      [0.5, 0.5],
      ['.25', 0.25],
      ['0.', 0],
      [1e-7, 1e-7],
      [0.999, 0.999],
    ];
    for (const [value, factor] of good) expect(optionsOf({ drift_factor: value }).driftFactor).to.equal(factor);
    for (const value of [1, -0.1, '0.1x', 'x', '.', '1e', '1%', Infinity]) {
      const message = await configMessageOf(() => optionsOf({ drift_factor: value }), 'BAD_OPTION');
      expect(message).to.match(/^options\.drift_factor .* 0 .* 1$/);
    }
  });

  for (const [key, field] of FLAGS) {
    it(`accept for ${key} true or false`, async () => {
      for (const value of [true, 'True', 'TRUE', ' yes ', 'YES', 1, '1']) {
        expect(optionsOf({ [key]: value })[field], String(value)).to.equal(true);
      }
      for (const value of [false, 'False', 'no', 'No', 0, '0']) {
        expect(optionsOf({ [key]: value })[field], String(value)).to.equal(false);
      }
      for (const value of ['on', 'y', '2', 'truee']) {
        const message = await configMessageOf(() => optionsOf({ [key]: value }), 'BAD_OPTION');
        expect(message).to.match(new RegExp(`options.${key} .*'${value}'.* true .* false`));
      }
    });
  }

  it('accept only letters, digits and . _ - / in owner', async () => {
    for (const owner of ['web-1', 'a/b_c.d', 'x'.repeat(100)]) expect(optionsOf({ owner }).owner).to.equal(owner);
    for (const owner of ['a b', 'a@b', 'a,b', 'a:b', 'ä', 'x'.repeat(101)]) {
      expect(await configMessageOf(() => optionsOf({ owner }), 'BAD_OPTION')).to.match(/options\.owner .* \. _ - \//);
    }
    expect((await configErrorOf(() => optionsOf({ owner: 'a b' }))).message).to.contain("'a b'");
  });

  it('keep the white space inside a key_prefix', () => {
    expect(optionsOf({ key_prefix: 'a b:' }).keyPrefix).to.equal('a b:');
  });

  it('are rejected when they are not a section', async () => {
    const error = await configErrorOf(() => parseConfig({ options: 'fast' }));
    expect(error.code).to.equal('BAD_OPTION');
    expect(error.details.getAsString('key')).to.equal('options');
  });

  it('keep a value that may be a secret out of the error', async () => {
    expectWording(await configMessageOf(() => optionsOf({ ttl: 'redis://:hunter2@host' }), 'BAD_OPTION'));
  });
});

describe('The quorum', () => {
  const majorities: [masters: number, quorum: number][] = [
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [7, 4],
  ];
  for (const [masters, quorum] of majorities) {
    it(`is ${quorum} of ${masters} masters`, () => {
      expect(quorumSize(optionsOf({}), masters)).to.equal(quorum);
      expect(quorumSize(optionsOf({ quorum: ' Majority ' }), masters)).to.equal(quorum);
    });
  }

  it('can be configured from a majority to all masters', () => {
    for (const quorum of [3, 4, 5]) expect(quorumSize(optionsOf({ quorum }), 5)).to.equal(quorum);
  });

  for (const quorum of [1, 2, 6]) {
    it(`cannot be ${quorum} of 5, and the error gives the allowed range`, async () => {
      const message = await configMessageOf(() => quorumSize(optionsOf({ quorum }), 5), 'BAD_OPTION');
      expect(message).to.match(new RegExp(`^options.quorum .*'${quorum}'.* 3 .* 5 .* 5$`));
    });
  }
});
