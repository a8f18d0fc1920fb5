import { expect } from 'chai';
import { campaign } from '../../../lib';
import { useVirtualMasters } from '../../support/virtualMasters';

describe('A campaign whose grant arrives with less than a third of the TTL left', () => {
  const masters = useVirtualMasters();

  it('asks again instead of calling its leader with a signal that has fired', async () => {
    const lock = await masters.open({ node_timeout: 1_000 }, 1);
    const stop = new AbortController();
    const wasAbortedAtStart: boolean[] = [];
    masters.at(0).hang(900);
    const mutex = lock.mutex('leader', { ttl: 1_200 });
    const running = campaign(mutex, ({ signal }) => wasAbortedAtStart.push(signal.aborted), stop.signal);
    await masters.advance(3_000);
    stop.abort();
    await masters.run(running);

    expect(wasAbortedAtStart).to.deep.equal([false]);
  });
});
