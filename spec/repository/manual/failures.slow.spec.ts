import { expect } from 'chai';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { credentialFailures } from './credentials';
import { outages } from './outages';
import { pageAt, tableOf } from '../../support/pages';
import { restarts } from './restarts';
import { useFailureSetup } from './failureSetup';

const TABLE = tableOf([pageAt('docs/guarantees.md')], 'Masters', 'New locks', 'Held locks', 'Back to normal');
const ROWS = TABLE.map((row) => row['Masters'] ?? '');

describe('The documented effects of Redis failures', () => {
  const setup = useFailureSetup();
  useSlowRecoveries();
  const tests = { ...outages(setup), ...restarts(setup), ...credentialFailures(setup) };

  it('have a test for each row of the table in guarantees.md', () => {
    expect(Object.keys(tests)).to.include.members(ROWS);
  });

  for (const [name, test] of Object.entries(tests)) it(name, test);
});
