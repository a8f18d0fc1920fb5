import { expect } from 'chai';
import { spy, useFakeTimers, type SinonFakeTimers } from 'sinon';
import type { MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { type MasterErrorKind, MasterError } from '../../../../lib/protocol/errors';
import type { MasterState } from '../../../../lib/master/MasterState';
import { Rediscovery } from '../../../../lib/master/topology/Rediscovery';

const endpoint = (address: string): MasterEndpoint => ({ address }) as MasterEndpoint;

/** A master that is ready, unless `errors` has an entry for its current address. */
class FakeMaster {
  constructor(
    public address: string,
    private readonly errors: Readonly<Record<string, MasterErrorKind>> = {},
  ) {}

  get state(): MasterState {
    const kind = this.errors[this.address];
    if (kind === undefined) return { kind: 'ready' };
    return { kind: 'unavailable', error: new MasterError(this.address, kind, 'is unavailable') };
  }

  get connection(): this {
    return this;
  }

  updateEndpoint({ address }: MasterEndpoint): void {
    this.address = address;
  }
}

describe('Rediscovery', () => {
  let time: SinonFakeTimers;
  let rediscovery: Rediscovery | undefined;
  beforeEach(() => (time = useFakeTimers()));
  afterEach(() => {
    rediscovery?.close();
    time.restore();
  });

  /**
   * Runs rediscovery for a minute. Returns the masters' addresses, and the changed master counts that were reported.
   */
  const rediscover = async (masters: readonly FakeMaster[], ...discovered: readonly string[]) => {
    const lengths: number[] = [];
    const owner = {
      masters: masters,
      observer: { warnOnce: (message: string) => lengths.push(Number(message.match(/\d+/g)?.[1])) },
      onMastersReplaced: () => {},
    };
    rediscovery = new Rediscovery(owner, async () => discovered.map(endpoint));
    rediscovery.update();
    await time.tickAsync(60_000);
    return { addresses: masters.map(({ address }) => address), lengths: [...new Set(lengths)] };
  };

  it('replaces only the master that is unavailable', async () => {
    const masters = [new FakeMaster('a'), new FakeMaster('b'), new FakeMaster('c', { c: 'unreachable' })];
    expect(await rediscover(masters, 'd', 'b', 'e')).to.deep.equal({ addresses: ['a', 'b', 'd'], lengths: [] });
  });

  it('tries one address after another if they turn out to be aliases of other masters', async () => {
    const unavailable = new FakeMaster('c', { c: 'unreachable', '1': 'duplicate', '2': 'duplicate' });
    const masters = [new FakeMaster('a'), new FakeMaster('b'), unavailable];
    expect(await rediscover(masters, '1', '2', '3')).to.deep.equal({ addresses: ['a', 'b', '3'], lengths: [] });
  });

  it('goes on to the other masters if there is no address left for one', async () => {
    const masters = [new FakeMaster('a', { a: 'unreachable' }), new FakeMaster('b', { b: 'wrong-password' })];
    const updateEndpoint = spy(masters[1] as FakeMaster, 'updateEndpoint');

    expect((await rediscover(masters, 'b')).addresses).to.deep.equal(['a', 'b']);
    expect(updateEndpoint.called).to.equal(true);
  });

  it('resumes after fake timers were restored', async () => {
    const unavailable = new FakeMaster('a', { a: 'unreachable' });
    const masters = [unavailable];
    const owner = { masters, observer: { warnOnce: () => {} }, onMastersReplaced: () => {} };
    rediscovery = new Rediscovery(owner, async () => ['b'].map(endpoint));
    rediscovery.update();
    time.restore();
    time = useFakeTimers();
    rediscovery.update();
    await time.tickAsync(60_000);

    expect(unavailable.address).to.equal('b');
  });

  it('reports a change in the number of masters', async () => {
    const masters = [new FakeMaster('a'), new FakeMaster('b', { b: 'timeout' })];
    expect(await rediscover(masters, 'a', 'b', 'c')).to.deep.equal({ addresses: ['a', 'b'], lengths: [3] });
  });
});
