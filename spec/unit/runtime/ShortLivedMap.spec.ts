import { expect } from 'chai';
import { ShortLivedMap } from '../../../lib/runtime/ShortLivedMap';

/** Enough additions for several copies of a small map. */
const MANY = 1_000;

describe('ShortLivedMap', () => {
  let map: ShortLivedMap<string, number>;

  function addAndDeleteMany(): void {
    for (let index = 0; index < MANY; index += 1) {
      map.set('short', index);
      map.delete('short');
    }
  }

  beforeEach(() => {
    map = new ShortLivedMap();
    ['a', 'b', 'c'].forEach((key, index) => map.set(key, index));
  });

  it('keeps its entries and their order while others come and go', () => {
    addAndDeleteMany();

    expect([...map.keys()]).to.deep.equal(['a', 'b', 'c']);
    expect([...map.values()]).to.deep.equal([0, 1, 2]);
    expect([map.size, map.get('b'), map.get('short')]).to.deep.equal([3, 1, undefined]);
  });

  it('reports whether `delete` found the key', () => {
    expect([map.delete('a'), map.delete('a')]).to.deep.equal([true, false]);
  });

  it('shows an iterator the changes that are made during the iteration, even after another one has ended', () => {
    const visited: string[] = [];
    for (const key of map.keys()) {
      visited.push(key);
      if (key !== 'a') continue;
      expect([...map]).to.have.length(3);
      addAndDeleteMany();
      map.delete('b');
      map.set('d', 3);
    }

    expect(visited).to.deep.equal(['a', 'c', 'd']);
  });

  it('ends an iteration when it is cleared', () => {
    const visited: string[] = [];
    for (const [key] of map) {
      visited.push(key);
      map.clear();
    }

    expect([visited, map.size]).to.deep.equal([['a'], 0]);
  });
});
