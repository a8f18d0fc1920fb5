import { createSecureContext, type PeerCertificate } from 'node:tls';
import { expect } from 'chai';
import { targetOptions } from '../../../../lib/master/connection/redisOptions';

const optionsFor = (servername: string) => {
  const tls = { secureContext: createSecureContext(), servername, rejectUnauthorized: true };
  const target = { kind: 'tcp', host: 'redis-a', port: 6379 } as const;
  return targetOptions({ target, tls } as Parameters<typeof targetOptions>[0]).tls as {
    readonly servername?: string;
    readonly checkServerIdentity?: (host: string, certificate: PeerCertificate) => Error | undefined;
  };
};
const certificateFor = (address: string) => ({ subjectaltname: `IP Address:${address}` }) as PeerCertificate;

describe('The TLS options of a connection', () => {
  it('send tls.servername to the server if it is a host name', () => {
    expect(optionsFor('master.test'))
      .to.include({ servername: 'master.test' })
      .and.not.to.have.key('checkServerIdentity');
  });

  it('check the certificate against tls.servername without sending it if it is an IP address', () => {
    for (const address of ['10.0.0.1', '::1']) {
      const { servername, checkServerIdentity } = optionsFor(address);

      expect(servername).to.equal(undefined);
      expect(checkServerIdentity?.('redis-a', certificateFor(address))).to.equal(undefined);
      expect(checkServerIdentity?.('redis-a', certificateFor('10.0.0.2'))).to.be.an('error');
    }
  });
});
