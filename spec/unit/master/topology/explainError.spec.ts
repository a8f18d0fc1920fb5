import { expect } from 'chai';
import { MasterError } from '../../../../lib/protocol/errors';
import { PORT, useStubbedTopology } from '../../../support/stubbedTopology';

describe('A denial by the master of a Sentinel group', () => {
  const topology = useStubbedTopology();

  it('names that server once, even if the handshake passes it on, and remains an error reply', async () => {
    topology().hosts.set('seed', (command) => (command.includes('GET-MASTER-ADDR') ? ['promoted', String(PORT)] : []));
    const watcher = topology().watch({ kind: 'sentinel', masterName: 'm', sentinels: [{ host: 'seed', port: PORT }] });
    await watcher.locate();
    const denial = new MasterError('m', 'no-permission', 'NOPERM denied', { replyCode: 'NOPERM' });

    expect(watcher.explainError(watcher.explainError(denial))).to.include({
      kind: 'no-permission',
      message: `server promoted:${PORT}: NOPERM denied`,
      replyCode: 'NOPERM',
    });
  });
});
