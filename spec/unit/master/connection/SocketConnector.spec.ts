import { Socket } from 'node:net';
import tls from 'node:tls';
import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { SocketConnector } from '../../../../lib/master/connection/SocketConnector';

describe('SocketConnector', () => {
  afterEach(restore);

  it('returns a destroyed socket and records the error if Node throws while connecting', async () => {
    const connector = new SocketConnector({ host: '127.0.0.1', port: 1, tls: { minVersion: 'none' } });
    const socket = await connector.connect();

    expect(socket.destroyed).to.equal(true);
    expect(connector.firstError).to.have.property('code', 'ERR_TLS_INVALID_PROTOCOL_VERSION');
  });

  it('reports the TCP connection as a step, so that the TLS handshake gets a timeout of its own', async () => {
    stub(tls, 'connect').callsFake((() => new Socket()) as never);
    const onNextStep = stub();
    const socket = await new SocketConnector({ host: 'a.test', port: 1, tls: {}, onNextStep }).connect();
    socket.emit('connect');
    socket.destroy();

    expect(onNextStep.callCount).to.equal(1);
  });

  const located = async () => ({ host: 'found.test', port: 2 });
  for (const [title, options, name] of [
    ['the host name', { host: 'a.test' }, 'a.test'],
    ['a fully qualified name without its trailing dot', { host: 'a.test.' }, 'a.test'],
    ['the name that Sentinels or discovery found', { prepare: located }, 'found.test'],
    ['no server name for an IPv4 address', { host: '10.0.0.1' }, undefined],
    ['no server name for an IPv6 address', { host: '::1' }, undefined],
    [
      'the configured server name instead of the host name',
      { host: 'a.test', tls: { servername: 'b.test' } },
      'b.test',
    ],
  ] as const) {
    it(`sends ${title} in the TLS handshake`, async () => {
      const connectTls = stub(tls, 'connect').callsFake((() => new Socket().destroy()) as never);
      await new SocketConnector({ port: 1, tls: {}, ...options }).connect();

      expect(connectTls.firstCall.args[0]).to.have.property('servername', name);
    });
  }
});
