import { expect } from 'chai';
import { spy } from 'sinon';
import { isReady } from '../../../support/readiness';
import { useVirtualMasters } from '../../../support/virtualMasters';

const MINUTE_MS = 60_000;

describe('A master that is refused because it evicts keys', () => {
  const masters = useVirtualMasters();

  it('gets at most twelve connections a minute, and votes within ten seconds of a change', async () => {
    const server = masters.at(2);
    server.evictionPolicy = 'allkeys-lru';
    const lock = await masters.open({ logger: { warn() {} } });
    await masters.advance(MINUTE_MS);
    const receive = spy(server, 'receive');
    await masters.advance(MINUTE_MS);
    const connections = new Set(receive.args.map(([connection]) => connection));
    expect(connections.size).to.be.within(5, 12);

    server.evictionPolicy = 'noeviction';
    await masters.advanceUntil(() => isReady(lock), 10_500);
  });
});
