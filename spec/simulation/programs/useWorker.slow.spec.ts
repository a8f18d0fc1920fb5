import { expect } from 'chai';
import { useWorker } from './useWorker';

describe('The worker for generated programs', () => {
  const runTask = useWorker();

  it('does not answer a task with the result of one that was abandoned', async () => {
    await runTask('searchDropInPrograms', { seed: 1, count: 1 });
    runTask('searchDropInPrograms', { seed: 1, count: 3 }).catch(() => {});

    expect(await runTask('searchDropInPrograms', { seed: 1, count: 2 })).to.include({ count: 2 });
  });
});
