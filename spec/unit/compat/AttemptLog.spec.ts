import { expect } from 'chai';
import { AttemptLog } from '../../../lib/compat/AttemptLog';

describe('The log of attempts of the drop-in class', () => {
  const lengthAfter = (retryCount: number, attempts: number): number => {
    const log = new AttemptLog(new Set(), 1, retryCount + 1, () => {});
    for (let attempt = 0; attempt < attempts; attempt += 1) log.addUnanimous(null);
    log.endWithFailure(new Error('refused'));
    return log.entries.length;
  };

  it('has retryCount + 1 entries after a failure, but at most 10,000', () => {
    expect([lengthAfter(1_000, 1), lengthAfter(1e6, 1), lengthAfter(1e6, 10_500)]).to.eql([1_001, 10_000, 10_000]);
  });
});
