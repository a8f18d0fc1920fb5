/** Follows docs/operations.md from the setup for one server to that for three, while a lock is held at each step. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { ACL_FILE, asAdmin } from '../../support/aclFile';
import { certificatePath } from '../../support/certificatePath';
import { freePort } from '../../support/freePort';
import { GENEROUS_TIMEOUTS, useLocks } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { RedisServer } from '../../support/RedisServer';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS } from '../../support/until';

const GUARD_MS = 12_000;
const SETTLING_MS = GUARD_MS + 10_000;
const OPTIONS = { ...GENEROUS_TIMEOUTS, restart_guard: GUARD_MS, ttl: GUARD_MS, key_prefix: 'locks:' };
const TLS_SETTINGS = [
  ...['tls-cert-file', certificatePath('server.crt'), 'tls-key-file', certificatePath('server.key')],
  ...['tls-auth-clients', 'no'],
];

describe('The move from one server to three', function () {
  this.timeout(300_000);
  const locks = useLocks(Infinity);
  const servers: RedisServer[] = [];
  const users = readFileSync(ACL_FILE, 'utf8').replace('~app:', '~locks:');
  let folder: string;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'growing-'))));
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    removeFolder(folder);
  });

  async function enableTls(server: RedisServer): Promise<string> {
    const port = String(await freePort());
    await asAdmin(server, 'CONFIG', 'SET', ...TLS_SETTINGS, 'tls-port', port);
    return `rediss://app:APP_PASSWORD@127.0.0.1:${port}`;
  }

  async function startMaster(): Promise<string> {
    writeFileSync(join(folder, 'users.acl'), users);
    const server = await RedisServer.start({ args: ['--aclfile', join(folder, 'users.acl')] });
    servers.push(server);
    return await enableTls(server);
  }

  /** Replaces a process with one that has other addresses. Each must find the lock of the other busy. */
  async function rollOut(old: RedisLock, connections: readonly string[]): Promise<RedisLock> {
    const held = await old.mutex('old', { timeout: PATIENT_MS }).acquire();
    const options = { ...OPTIONS, logger: { warn(): void {} } };
    const updated = await locks.open({ connections, tls: { ca: certificatePath('authority.crt') }, options });
    await untilReady(updated, PATIENT_MS);
    await using taken = await updated.mutex('new', { timeout: PATIENT_MS }).acquire();

    expect([await updated.mutex('old').tryAcquire(), await old.mutex('new').tryAcquire()]).to.eql([null, null]);
    expect([(await held.release()).kind, taken.isValid()]).to.eql(['released', true]);
    await old.close();
    return updated;
  }

  it('keeps the locks where they are', async () => {
    const first = await RedisServer.start();
    servers.push(first);
    let service = await locks.open({ connections: first.uri, options: OPTIONS });
    for (const line of users.split('\n').filter((each) => /^user (?!default)/.test(each)))
      await first.command('ACL', 'SETUSER', ...line.split(' ').slice(1));
    const connections = [await enableTls(first)];
    service = await rollOut(service, connections);
    await asAdmin(first, 'ACL', 'SETUSER', 'default', 'off');

    connections.push(await startMaster());
    service = await rollOut(service, connections);
    await sleep(SETTLING_MS);
    connections.push(await startMaster());
    service = await rollOut(service, connections);

    expect(service.getStatus()).to.include({ canLock: true, quorum: 2 });
  });
});
