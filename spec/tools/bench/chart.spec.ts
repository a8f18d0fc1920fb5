import { expect } from 'chai';
import { chart, type Comparison } from '../../../bench/chart';

const compared = (title: string, library: number, redlock: number): Comparison => ({
  title,
  ms: { 'this library': library, 'redlock alone': redlock },
});

/** The widths of the bars, from the top. */
function barWidths(svg: string): readonly number[] {
  return [...svg.matchAll(/<rect [^>]*width="([\d.]+)" height="16"/g)].map(([, width]) => Number(width));
}

describe("The benchmark's chart", () => {
  it('gives the longest bar of each row the same length', () => {
    const svg = chart([compared('a', 0.25, 0.5), compared('b', 54, 13.5)]);

    expect(barWidths(svg)).to.deep.equal([210, 420, 420, 105]);
    for (const label of ['0.25 ms', '0.5 ms', '54 ms', '14 ms']) expect(svg).to.contain(`>${label}</text>`);
  });

  it('notes when a library never got the lock', () => {
    const svg = chart([compared('a', 2, Infinity), compared('b', NaN, NaN)]);

    expect(barWidths(svg)).to.deep.equal([420]);
    expect(svg.match(/never got the lock/g)).to.have.length(3);
    expect(svg).not.to.match(/NaN|Infinity/);
  });

  it('escapes titles', () => {
    expect(chart([compared('a < b & c', 1, 1)])).to.contain('>a &#60; b &#38; c</text>');
  });
});
