import { expect } from 'chai';
import { describeExpiry, type Expiry } from '../../../lib/lease/lossReasons';

describe('A lease that expires while a renewal is in flight', () => {
  const expiry: Expiry = { ttlMs: 1000, noticedLateMs: 0, maxHoldMs: null, failure: null, renewal: 'in-flight' };

  it('blames the masters if this process noticed the expiry on time', () => {
    expect(describeExpiry(expiry)).to.include('masters').and.not.include('event loop');
  });

  it('blames the event loop if it noticed late', () => {
    expect(describeExpiry({ ...expiry, noticedLateMs: 500 })).to.include('event loop');
  });
});
