import { expect } from 'chai';
import { PermitPicker } from '../../../../lib/acquire/attempts/PermitPicker';
import { ReleaseMessages } from '../../../../lib/acquire/releases/ReleaseMessages';
import { permitKey } from '../../../../lib/protocol/lockKinds';

describe('PermitPicker', () => {
  it('switches to a reserved permit, and keeps it if a later notification names a key that is no permit', () => {
    const picker = new PermitPicker(1_000);
    picker.pickReserved(permitKey('pool', 7));
    picker.pickReserved('pool');

    expect(picker.permitKey('pool')).to.equal(permitKey('pool', 7));
  });

  it('neither asks again for a permit above its own number, nor leaves it to be passed on', () => {
    const [picker, messages] = [new PermitPicker(2), new ReleaseMessages()];
    for (const permit of [2, 3, 3]) messages.add({}, permitKey('pool', permit));
    picker.pickReserved(messages.reservedKey);
    expect(picker.permitKey('pool')).to.equal(permitKey('pool', 3));
    picker.endAttempt(messages);

    expect(picker.permitKey('pool')).to.equal(permitKey('pool', 2));
    expect([...messages.takeReservedKeys()]).to.eql([permitKey('pool', 2)]);
  });
});
