import { expect } from 'chai';
import { buildAcquireRequest } from '../../../../lib/api/arguments/acquireRequest';

describe('An acquire request', () => {
  it('has its TTL capped by maxHold', () => {
    expect(buildAcquireRequest('123', ['key'], 1000, { maxHold: 300 })).to.include({ ttlMs: 300 });
    expect(buildAcquireRequest('123', ['key'], 1000, { maxHold: 3000 })).to.include({ ttlMs: 1000 });
  });
});
