import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { Connection } from '../../../lib/master/connection/Connection';
import { MasterError } from '../../../lib/protocol/errors';
import { useMasters, useProxies } from '../../support/locks';
import { endpointAt } from '../../support/endpointAt';
import { activeTimers } from '../../support/activeTimers';
import { until } from '../../support/until';
import { passiveOwner } from './passiveOwner';

const TIMEOUT_MS = 3000;

/** Counts the active timers after one tick, because Mocha starts a test's timer only after its first step. */
const timersOfMocha = (): Promise<number> => nextTurn().then(activeTimers);

describe('A connection that is closed or not yet open', () => {
  const proxies = useProxies(useMasters(1));
  const proxy = () => proxies[0] ?? expect.fail('there is no proxy');
  let connection: Connection;
  let events: string[];

  const waitFor = (ms: number, description: string): Promise<void> => {
    const endMs = performance.now() + ms;
    return until(() => performance.now() > endMs, description);
  };
  const pingError = (): Promise<unknown> => connection.call('PING').catch((error: unknown) => error);

  beforeEach(() => {
    events = [];
    connection = new Connection(endpointAt(proxy().port), TIMEOUT_MS, {
      ...passiveOwner(TIMEOUT_MS),
      onConnected: () => void events.push('connected'),
      onDisconnected: ({ kind }) => void events.push(kind),
    });
  });
  afterEach(() => connection.close());

  const open = (): Promise<void> => {
    connection.open();
    return until(() => events.at(-1) === 'connected', 'the connection is open');
  };

  it('starts no timer for a command that is sent after the close', async () => {
    const timersBefore = await timersOfMocha();
    await open();
    await connection.close();

    expect(await pingError()).to.be.instanceOf(MasterError);
    expect(activeTimers()).to.equal(timersBefore);
  });

  it('does not time out later because of a command that it rejected while connecting', async () => {
    const opened = open();
    expect(await pingError()).to.be.instanceOf(MasterError);
    await opened;
    events = [];
    await waitFor(TIMEOUT_MS + 100, 'the timeout of the rejected command has passed');

    expect(events).to.eql([]);
  });
});
