import { expect } from 'chai';
import { fake } from 'sinon';
import { Connection } from '../../../lib/master/connection/Connection';
import { MasterError } from '../../../lib/protocol/errors';
import { defineScript } from '../../../lib/protocol/Script';
import { endpointAt } from '../../support/endpointAt';
import { useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';
import { passiveOwner } from './passiveOwner';

describe('The fallback of a script', () => {
  const proxies = useProxies(useMasters(1));
  const request = {
    script: defineScript('return 1'),
    numKeys: 0,
    args: [],
    proof: null,
    isUrgent: true,
    isWanted: () => true,
  };
  let connection: Connection;

  beforeEach(async () => {
    const onConnected = fake();
    connection = new Connection(endpointAt(proxies[0]?.port ?? 0), 300, {
      ...passiveOwner(300),
      // The connection of a master that is being prepared is kept when a command is overdue.
      state: () => ({ kind: 'connecting' }),
      onConnected,
    });
    connection.open();
    await until(() => onConnected.called, 'the connection is open');
  });

  afterEach(() => connection.close());

  it('runs only once if the script is overdue, and then fails again with its connection', async () => {
    const fallback = fake.resolves('substitute');
    proxies[0]?.hold('down');
    expect(await connection.run(request, fallback)).to.equal('substitute');

    const laterCommand = connection.probe('PING');
    connection.drop(new MasterError(connection.address, 'unreachable', 'dropped'));
    await laterCommand;

    expect(fallback.callCount).to.equal(1);
  });

  it('runs only once if the script is sent again after NOSCRIPT, and fails then', async () => {
    const fallback = fake((error: MasterError) => Promise.reject(error));
    const script = defineScript("return redis.error_reply('ERR on purpose')");
    const error = await connection.run({ ...request, script }, fallback).catch((cause: unknown) => cause);

    expect(error).to.be.instanceOf(MasterError).and.have.property('replyCode', 'ERR');
    expect(fallback.args).to.eql([[error]]);
  });
});
