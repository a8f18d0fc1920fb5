import { join } from 'node:path';
import { expect } from 'chai';
import { resultOf } from '../../bench/childResult';
import { endpointsOf } from '../../bench/Endpoint';
import { useMasters } from '../../support/locks';
import type { PromiseCounts } from './promisesProcess';

describe('An uncontended withLock on three masters @real-masters', () => {
  const masters = useMasters(3);

  it('creates at most 1.2 times as many promises as `using` of the redlock package', async () => {
    const { withLock, using } = await resultOf<PromiseCounts>(
      join(__dirname, 'promisesProcess.ts'),
      endpointsOf(masters),
    );

    expect(withLock / using, `${withLock} against ${using}`).to.be.at.most(1.2);
  });
});
