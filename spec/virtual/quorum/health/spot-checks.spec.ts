import { expect } from 'chai';
import { spy } from 'sinon';
import type { RedisLock } from '../../../../lib';
import { Connection } from '../../../../lib/master/connection/Connection';
import { decode } from '../../../simulation/server/resp';
import { useVirtualMasters } from '../../../support/virtualMasters';

const QUIET = { logger: { warn() {}, error() {} } };

describe('In a minute, the checks of isReady()', () => {
  const masters = useVirtualMasters();

  /** The commands that the first master receives while the application asks ten times a second. */
  async function commandsWhile(ask: () => unknown): Promise<readonly unknown[]> {
    const receive = spy(masters.at(0), 'receive');
    for (let ms = 0; ms < 60_000; ms += 100) {
      ask();
      await masters.advance(100);
    }
    return receive.args.flatMap(([, text]) => decode(text).map(([name]) => name?.toLowerCase()));
  }

  function open(masterCount: number): Promise<RedisLock> {
    masters.disguiseTimers();
    return masters.open(QUIET, masterCount);
  }

  it('send four commands to a single master, which store nothing', async () => {
    const lock = await open(1);
    const keys = masters.at(0).keyspace.keys();

    expect(await commandsWhile(() => lock.isReady() || expect.fail('not ready'))).to.eql(['set', 'set', 'set', 'set']);
    expect(masters.at(0).keyspace.keys()).to.eql(keys);
  });

  it('send nothing if the application does not call it', async () => {
    const lock = await open(1);

    expect(await commandsWhile(() => lock.getStatus())).to.eql([]);
  });

  it('send nothing to several masters, which get heartbeats', async () => {
    const lock = await open(3);

    expect(await commandsWhile(() => lock.isReady())).not.to.include('set');
  });

  it('send nothing under fake timers', async () => {
    const lock = await masters.open(QUIET, 1);

    expect(await commandsWhile(() => lock.isReady())).to.eql([]);
  });

  it('send nothing while the master cannot vote', async () => {
    const lock = await open(1);
    masters.at(0).crash();
    await masters.advanceUntil(() => !lock.isReady());
    const call = spy(Connection.prototype, 'call');
    await commandsWhile(() => lock.isReady()).finally(() => call.restore());

    expect(call.callCount).to.equal(0);
  });
});
