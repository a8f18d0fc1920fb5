import { expect } from 'chai';
import sinon from 'sinon';
import { ConfigParams, RedisLock } from '../../../lib';

type Config = Parameters<RedisLock['configure']>[0];

describe('A further configure', () => {
  const uri = 'memory://observers';
  const observers = () => ({ logger: { warn: sinon.spy(), info: sinon.spy() }, counters: { last: sinon.spy() } });

  /** Returns whether the constructor's logger and its counters are still used. */
  async function keepsAfter(...configs: readonly Config[]): Promise<readonly boolean[]> {
    const { logger, counters } = observers();
    await using lock = new RedisLock({ logger, counters });
    for (const config of configs) lock.configure(config);
    await lock.open();
    return [logger.info.called, counters.last.called];
  }

  it('keeps the logger and the counters if it names none', async () => {
    expect(await keepsAfter(ConfigParams.fromTuples('connection.uri', uri))).to.eql([true, true]);
    expect(await keepsAfter(uri, { uri, logger: undefined, options: { counters: undefined } })).to.eql([true, true]);
  });

  it('replaces only the one that it names', async () => {
    const { logger, counters } = observers();

    expect(await keepsAfter({ uri, logger })).to.eql([false, true]);
    expect(await keepsAfter({ uri, options: { counters } })).to.eql([true, false]);
    expect([logger.info.called, counters.last.called]).to.eql([true, true]);
  });

  it('removes the one that it sets to null, wherever that stands', async () => {
    expect(await keepsAfter({ uri, logger: null })).to.eql([false, true]);
    expect(await keepsAfter({ uri, options: { counters: null } })).to.eql([true, false]);
    expect(await keepsAfter({ uri, 'options.logger': null }, uri)).to.eql([false, true]);
  });

  it('uses a logger that it names beside a null', async () => {
    const { logger } = observers();
    await keepsAfter({ uri, logger, options: { logger: null } });

    expect(logger.info.called).to.equal(true);
  });
});
