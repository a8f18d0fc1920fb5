import { expect } from 'chai';
import { addressMapper } from '../../../../../lib/config/settings/clients/clientSettings';

describe('A natMap', () => {
  it('is asked for an IPv6 address without brackets, as the clients ask it', () => {
    const gateway = { host: 'gateway', port: 7000 };
    for (const natMap of [{ '::1:6379': gateway }, (key: string) => (key === '::1:6379' ? gateway : null)]) {
      expect(addressMapper(natMap)({ host: '::1', port: 6379 })).to.eql(gateway);
    }
  });

  it('may also have the address in brackets', () => {
    const gateway = { host: 'gateway', port: 7000 };
    expect(addressMapper({ '[::1]:6379': gateway })({ host: '::1', port: 6379 })).to.eql(gateway);
  });
});
