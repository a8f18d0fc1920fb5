import { join } from 'node:path';
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { Descriptor as Ours } from '../../../lib/contract/Descriptor';
import { loadInOtherRealm } from '../../support/otherRealm';

/** Imitates the Descriptor class of Pip.Services v4 after a minifier has renamed it. */
class Theirs {
  constructor(private readonly parts: (string | undefined)[]) {}
  getGroup = (): string | null => this.parts[0] as string;
  getType = (): string | null => this.parts[1] as string;
  getKind = (): string | null => this.parts[2] as string;
  getName = (): string | null => this.parts[3] as string;
  getVersion = (): string | null => this.parts[4] as string;
}

const full = Ours.fromString('g:t:k:n:1.0');
const PARTS = ['g', 't', 'k', 'n', '1.0'] as const;
const withPart = (index: number, part: string): Ours =>
  Ours.fromString(PARTS.map((p, i) => (i === index ? part : p)).join(':'));

describe('Descriptor', () => {
  it('has the class name that Pip.Services v4 expects, even if a bundler renames the class', () => {
    const file = join(__dirname, '../../../lib/contract/Descriptor.ts');
    const bundled = loadInOtherRealm<{ Descriptor: typeof Ours }>(file).Descriptor;

    expect(Ours.name).to.equal('Descriptor');
    expect(bundled.name).to.equal('Descriptor');
  });

  it('returns its parts, and null for a wildcard', () => {
    const partsOf = (d: Ours): unknown => [d.getGroup(), d.getType(), d.getKind(), d.getName(), d.getVersion()];
    expect(partsOf(full)).to.deep.equal([...PARTS]);
    expect(partsOf(new Ours('*', '*', '*', '*', '*'))).to.deep.equal([null, null, null, null, null]);
    expect(partsOf(new Ours(null, null, null, null, null))).to.deep.equal([null, null, null, null, null]);
  });

  for (const index of PARTS.keys()) {
    it(`compares part ${index + 1} in match, and accepts a wildcard on either side`, () => {
      expect(full.match(withPart(index, 'other'))).to.equal(false);
      expect(full.match(withPart(index, '*'))).to.equal(true);
      expect(withPart(index, '*').match(full)).to.equal(true);
    });

    it(`compares part ${index + 1} in exactMatch, where a wildcard equals only a wildcard`, () => {
      expect(full.exactMatch(withPart(index, 'other'))).to.equal(false);
      expect(full.exactMatch(withPart(index, '*'))).to.equal(false);
      expect(withPart(index, '*').exactMatch(withPart(index, '*'))).to.equal(true);
    });

    it(`is incomplete with a wildcard in part ${index + 1}`, () => {
      expect(withPart(index, '*').isComplete()).to.equal(false);
    });
  }

  it('is complete with all parts, and matches an equal one', () => {
    expect(full.isComplete()).to.equal(true);
    expect(full.exactMatch(Ours.fromString('g:t:k:n:1.0'))).to.equal(true);
  });

  it('equals a matching descriptor of another library', () => {
    expect(full.equals(new Theirs(['g', undefined, 'k', 'n', '1.0']))).to.equal(true);
    expect(full.equals(new Theirs(['x', undefined, 'k', 'n', '1.0']))).to.equal(false);
  });

  it('does not equal other values', () => {
    for (const value of [null, undefined, 'g:t:k:n:1.0', {}, Object.create(null)]) {
      expect(full.equals(value), String(typeof value)).to.equal(false);
    }
  });

  it('converts to text and back', () => {
    expect(new Ours('g', '*', 'k', null, '1.0').toString()).to.equal('g:*:k:*:1.0');
    expect(Ours.fromString(' g : * :k:*:1.0 ').toString()).to.equal('g:*:k:*:1.0');
  });

  for (const text of ['', 'g:t:k:n', 'g:t:k:n:1.0:more', 'g::k:n:1.0', ' :t:k:n:1.0']) {
    it(`rejects '${text}'`, () => {
      expect(() => Ours.fromString(text))
        .to.throw(ConfigException)
        .with.property('code', 'BAD_DESCRIPTOR');
    });
  }
});
