import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { Backoff } from '../../../lib/runtime/Backoff';

describe('Backoff', () => {
  afterEach(restore);

  const delays = (backoff: Backoff, count: number): readonly number[] =>
    Array.from({ length: count }, () => backoff.next());

  it('doubles its delay up to a maximum', () => {
    stub(Math, 'random').returns(1);

    expect(delays(new Backoff(), 8)).to.eql([25, 50, 100, 200, 400, 400, 400, 400]);
  });

  it('shortens each delay at random by up to half', () => {
    const random = stub(Math, 'random').returns(0);
    expect(delays(new Backoff(), 7)).to.eql([13, 25, 50, 100, 200, 200, 200]);

    random.returns(0.5);
    expect(delays(new Backoff(), 3)).to.eql([19, 38, 75]);
  });

  it('starts again after a reset', () => {
    stub(Math, 'random').returns(1);
    const backoff = new Backoff();
    delays(backoff, 5);
    backoff.reset();

    expect(delays(backoff, 2)).to.eql([25, 50]);
  });

  it('stays at the maximum', () => {
    stub(Math, 'random').returns(1);
    const backoff = new Backoff();
    delays(backoff, 2_000);

    expect(backoff.next()).to.equal(400);
  });

  it('is independent for each master', () => {
    stub(Math, 'random').returns(1);
    delays(new Backoff(), 5);

    expect(new Backoff().next()).to.equal(25);
  });
});
