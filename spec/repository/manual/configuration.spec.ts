import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { type LockOptions, OPTION_KEYS } from '../../../lib/config/LockOptions';
import { codeIn, PAGES, tableOf, type Row } from '../../support/pages';

const OPTIONS = tableOf(PAGES, 'Option', 'Default', 'Range', 'Meaning');

/** The upper limit of every numeric option. */
const MAX_VALUE = 2_147_483_647;

/** The documented ranges that are not of the form "from N", which the spec can check by trying the bounds. */
const OTHER_RANGES: Readonly<Record<string, string>> = {
  drift_factor: '0 to below 1',
  quorum: 'majority to all',
  key_prefix: 'any',
  owner: 'up to 100 letters, digits and `. _ - /`',
  durable: 'true or false',
  allow_eviction: 'true or false',
  notify: 'true or false',
};

const keyOf = (row: Row): string => codeIn(row['Option'] ?? '')[0] ?? '';

/** Returns the property that holds an option after parsing, such as `nodeTimeoutMs` for `node_timeout`. */
function fieldOf(key: string): keyof LockOptions {
  const camelCase = key.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
  const { options } = parseConfig({});
  return (camelCase in options ? camelCase : `${camelCase}Ms`) as keyof LockOptions;
}

/** Returns the code of the error that `action` throws, or null if it succeeds. */
function codeOf(action: () => unknown): unknown {
  try {
    action();
    return null;
  } catch (error) {
    return (error as { readonly code: unknown }).code;
  }
}

describe('The page of options', () => {
  it('lists exactly the options that the library reads', () => {
    expect(OPTIONS.map(keyOf)).to.deep.equal(OPTION_KEYS);
  });

  for (const row of OPTIONS) {
    const key = keyOf(row);
    const value: unknown = parseConfig({}).options[fieldOf(key)];

    it(`gives the correct default for ${key}`, () => {
      const [shown = ''] = (row['Default'] ?? '').split(' (');
      const unit = fieldOf(key).endsWith('Ms') ? ' ms' : '';
      expect(shown).to.equal(value === '' ? "''" : value === Infinity ? 'no limit' : `${String(value)}${unit}`);
    });

    it(`gives the correct range for ${key}`, () => {
      const [, min] = /^from (-?\d+)$/.exec(row['Range'] ?? '') ?? [];
      if (min === undefined) return void expect(row['Range']).to.equal(OTHER_RANGES[key]);
      const codeWith = (setting: number): unknown => codeOf(() => parseConfig({ options: { [key]: setting } }));
      expect([Number(min), MAX_VALUE].map(codeWith)).to.deep.equal([null, null]);
      expect([Number(min) - 1, MAX_VALUE + 1].map(codeWith)).to.deep.equal(['BAD_OPTION', 'BAD_OPTION']);
    });
  }
});
