import { expect } from 'chai';
import { PermitPicker } from '../../../lib/acquire/PermitPicker';
import { permitKey } from '../../../lib/protocol/lockKinds';

describe('PermitPicker', () => {
  it('switches to a reserved permit, and keeps it if a later notification names a key that is no permit', () => {
    const picker = new PermitPicker(1_000);
    picker.pickReserved(permitKey('pool', 7));
    picker.pickReserved('pool');

    expect(picker.permitKey('pool')).to.equal(permitKey('pool', 7));
  });
});
