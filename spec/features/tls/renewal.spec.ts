import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { certificatePath } from '../../support/certificatePath';
import { freePort } from '../../support/freePort';
import { collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { removeFolder } from '../../support/removeFolder';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

describe('A client certificate that is replaced on disk', () => {
  const locks = useLocks();
  let folder: string;
  let server: RedisServer;
  let lock: RedisLock;
  let warnings: string[];

  function install(name: string): void {
    for (const type of ['crt', 'key']) copyFileSync(certificatePath(`${name}.${type}`), join(folder, `client.${type}`));
  }

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'certificates-'));
    install('client');
    const port = await freePort();
    const files = ['--tls-cert-file', certificatePath('server.crt'), '--tls-key-file', certificatePath('server.key')];
    const args = ['--tls-port', String(port), ...files, '--tls-ca-cert-file', certificatePath('authority.crt')];
    server = await RedisServer.start({ args });
    const tls = {
      ca: certificatePath('authority.crt'),
      cert: join(folder, 'client.crt'),
      key: join(folder, 'client.key'),
    };
    const config = { connection: { host: '127.0.0.1', port, tls }, options: { ...GENEROUS_TIMEOUTS, ttl: LONG } };
    warnings = [];
    lock = await locks.open(config, collectWarnings(warnings));
  });
  afterEach(async () => {
    await server.stop();
    removeFolder(folder);
  });

  async function expectLockAfterReconnecting(): Promise<void> {
    await server.command('CLIENT', 'KILL', 'TYPE', 'normal');

    expect(await lock.mutex('key').withLock(() => 'granted', { timeout: 0 })).to.equal('granted');
  }

  it('is used by the very next connection', async () => {
    install('renewed');
    // From now on the server rejects the previous certificate, as it would if that had expired.
    await server.command('CONFIG', 'SET', 'tls-ca-cert-file', certificatePath('renewed.crt'));

    await expectLockAfterReconnecting();
    expect(warnings).to.eql([]);
  });

  it('stays in use while the new files are incomplete, with one warning', async () => {
    writeFileSync(join(folder, 'client.key'), '');

    await expectLockAfterReconnecting();
    await expectLockAfterReconnecting();
    expect(warnings).to.have.lengthOf(1);
    expect(warnings[0]).to.include('tls.key');
  });

  it('causes another warning if a later renewal is unusable too', async () => {
    writeFileSync(join(folder, 'client.key'), '');
    await expectLockAfterReconnecting();
    install('renewed');
    await server.command('CONFIG', 'SET', 'tls-ca-cert-file', certificatePath('renewed.crt'));
    await expectLockAfterReconnecting();

    copyFileSync(certificatePath('client.crt'), join(folder, 'client.crt'));
    await expectLockAfterReconnecting();
    expect(warnings).to.have.lengthOf(2);
    expectWording(warnings[1]);
  });
});

describe("A server's certificate that is rotated as docs/connecting.md describes", () => {
  const locks = useLocks();
  let folder: string;
  let server: RedisServer;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'certificates-'))));
  after(async () => {
    await server.stop();
    removeFolder(folder);
  });

  it('needs no restart of the server or of the process, even with a new authority', async () => {
    const [ca, crt, key] = [join(folder, 'ca.crt'), join(folder, 'server.crt'), join(folder, 'server.key')];
    const install = (name: string): void => {
      copyFileSync(certificatePath(`${name}.crt`), crt);
      copyFileSync(certificatePath(`${name}.key`), key);
    };
    install('server');
    copyFileSync(certificatePath('authority.crt'), ca);
    const port = await freePort();
    const files = ['--tls-cert-file', crt, '--tls-key-file', key, '--tls-auth-clients', 'no'];
    server = await RedisServer.start({ args: ['--tls-port', String(port), ...files] });
    const lock = await locks.open({ connection: { host: '127.0.0.1', port, tls: { ca } } });
    const lease = await lock.mutex('key').acquire();

    appendFileSync(ca, readFileSync(certificatePath('renewed.crt')));
    // This is the certificate that the authority `renewed` has issued. No list of revocations is in use here.
    install('revoked');
    await server.command('CONFIG', 'SET', 'tls-cert-file', crt);
    copyFileSync(certificatePath('renewed.crt'), ca);
    await server.command('CLIENT', 'KILL', 'TYPE', 'normal');

    expect(await lease.release()).to.include({ kind: 'released' });
  });
});
