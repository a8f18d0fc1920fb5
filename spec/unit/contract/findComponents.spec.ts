import { expect } from 'chai';
import { Descriptor } from '../../../lib/contract/Descriptor';
import { findComponents, type IReferences, References } from '../../../lib/contract/References';

const STORES = new Descriptor('*', 'store', '*', '*', '1.0');
const own = Descriptor.fromString('g:store:memory:own:1.0');
/** Like the Pip.Services class, this one does not match components registered under this library's descriptors. */
class ForeignReferences extends References {
  override getOptional<T>(): T[] {
    return this.getAllLocators().flatMap((locator, index) =>
      locator === 'its own' ? [this.getAll()[index] as T] : [],
    );
  }
}

describe('Components of an application', () => {
  it('are found in the references of Pip.Services by a descriptor of this library', () => {
    const references = new ForeignReferences([
      'its own',
      'a',
      own,
      'b',
      own,
      'c',
      own,
      'a',
      new Descriptor('g', 'x', 'y', 'z', '1.0'),
      'd',
    ]);

    expect(findComponents(references, STORES)).to.eql(['a', 'c', 'b']);
  });

  it('are returned once each, newest first', () => {
    expect(findComponents(References.fromTuples(own, 'a', own, 'b'), STORES)).to.eql(['b', 'a']);
  });

  it('can come from references that implement only getOptional', () => {
    const references = { getOptional: () => ['a'] } as unknown as IReferences;

    expect(findComponents(references, STORES)).to.eql(['a']);
    expect(findComponents(null, STORES)).to.eql([]);
  });
});
