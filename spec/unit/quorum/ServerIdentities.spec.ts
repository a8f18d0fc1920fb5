import { expect } from 'chai';
import { MasterError } from '../../../lib/protocol/errors';
import type { ServerInfo } from '../../../lib/protocol/ServerInfo';
import { ServerIdentities } from '../../../lib/quorum/ServerIdentities';
import type { MasterEndpoint } from '../../../lib/config/MasterEndpoint';

describe('A server that turns out to be a replica', () => {
  for (const [target, kind, words] of [
    ['tcp', 'replica', 'Sentinels'],
    ['sentinel', 'failover', 'Sentinels'],
    ['slot', 'failover', 'cluster'],
  ] as const) {
    it(`is rejected as "${kind}" if the target is of the kind "${target}"`, () => {
      const master = { address: 'm:0', label: 'm:0', endpoint: { target: { kind: target } } as MasterEndpoint };
      const register = (): void =>
        new ServerIdentities().register(master, { isReplica: true } as ServerInfo, new AbortController().signal);

      expect(register).to.throw(MasterError, words).with.property('kind', kind);
    });
  }
});
