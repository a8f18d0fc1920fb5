import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createSecureContext } from 'node:tls';
import { expect } from 'chai';
import type { MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { Connection } from '../../../../lib/master/connection/Connection';
import type { MasterError } from '../../../../lib/protocol/errors';
import { endpointAt } from '../../../support/endpointAt';
import { passiveOwner } from '../../../features/connections/passiveOwner';
import { useWording } from '../../../support/wording';

const expectWording = useWording(__filename);

describe('Connection', () => {
  it('reports a server that does not complete the TLS handshake in time', async () => {
    // This server accepts connections and does not answer the TLS handshake.
    const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const endpoint: MasterEndpoint = {
      ...endpointAt(port),
      tls: { secureContext: createSecureContext(), servername: null, rejectUnauthorized: true },
    };
    const failure = await new Promise<MasterError>((resolve) => {
      const connection = new Connection(endpoint, 100, {
        ...passiveOwner(100),
        onDisconnected: (error) => void connection.close().then(() => resolve(error)),
      });
      connection.open();
    });
    server.close();

    expect(failure.kind).to.equal('unreachable');
    expectWording(failure.message).to.include('TLS');
  });
});
