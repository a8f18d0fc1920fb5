import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { LockStatus } from '../../../lib';
import { openSettled, serverAt, useServerProxies, useServers } from '../../support/admission';
import { admissionOf } from '../../support/guardRecords';
import { addressesOf, collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';
import { useCommand } from '../../support/command';

/** The key patterns of examples/redis/users.acl. */
const APP_USER = ['--user', 'app', 'on', '>secret', '~app:*', '~redlock:guard', '~redlock:waiting:*', '&*', '+@all'];

describe('redlock status between restarts', function () {
  this.timeout(300_000);

  const locks = useLocks(Infinity);
  const servers = useServers(3, [...APP_USER, '--enable-debug-command', 'yes']);
  const proxies = useServerProxies(servers);
  const start = useCommand(() => '');
  let folder: string;

  before(() => void (folder = mkdtempSync(join(tmpdir(), 'gate-'))));
  after(() => removeFolder(folder));
  beforeEach('set up the masters', async () => {
    await (await openSettled(locks, proxies, { restart_guard: 5 * LONG })).close(null);
  });

  function run(args: readonly string[], user: 'app' | 'default', options: object = {}): ReturnType<typeof start> {
    const login = user === 'app' ? 'app:secret@' : '';
    const connections = proxies.map(({ port }) => `redis://${login}127.0.0.1:${port}`).join();
    const file = join(folder, 'locks.json');
    writeFileSync(file, JSON.stringify({ connections, options: { ...GENEROUS_TIMEOUTS, ...options } }));
    return start([...args, '--config', file]);
  }

  /** Repeats `status --all` until it passes, and returns what that run has printed to stderr. */
  async function passGate(user: 'app' | 'default', options: object = {}): Promise<string> {
    let errors = '';
    const passes = async (): Promise<boolean> => {
      const ended = await run(['status', '--all'], user, options).ended;
      errors = ended.errors;
      return ended.code === 0;
    };
    await until(passes, 'the gate passes', PATIENT_MS);
    return errors;
  }

  it('passes in silence for an ACL user without a key_prefix, although the stored restart_guard is higher', async () => {
    expect(await passGate('app')).to.equal('');
  });

  it('says how to store a restart_guard that it has been given', async () => {
    expect(await passGate('default', { restart_guard: 2 * LONG })).to.match(/HSET \S+ \S+ 120000/);
  });

  it('says how to raise a stored restart_guard to the default', async () => {
    const advice = await passGate('default', { restart_guard: LONG / 2 });
    const words = /HSET \S+ \S+ \d+/.exec(advice)?.[0].split(' ') ?? expect.fail('no advice');
    for (const server of servers) await server.command(...words);

    expect((await run(['status'], 'default').ended).errors).to.match(/HSET \S+ \S+ 60000/);
  });

  it('leaves it to a service with the default restart_guard to warn of the stored one', async () => {
    const warnings: string[] = [];
    await locks.open({ connections: addressesOf(proxies) }, collectWarnings(warnings));

    await until(() => warnings.some((warning) => warning.includes('HSET')), 'the service warns');
  });

  it('names a master that has been restored for only one prefix, until it has all keys', async () => {
    const options = { key_prefix: 'app:' };
    await serverAt(servers, 1).command('SET', 'billing:key', 'theirs', 'PX', 5 * LONG);
    await serverAt(servers, 0).restartEmpty();
    const notice = new RegExp(`only for the key prefix "app:": 127.0.0.1:${proxies[0]?.port}\\. `);

    expect(await passGate('app', options)).to.match(notice);
    const asAdmin = await run(['status'], 'default', options).ended;
    expect(asAdmin.code).to.equal(0);
    expect(asAdmin.errors).to.match(notice);
    const { child, ended } = run(['status', '--watch'], 'app', options);
    child.stderr?.once('data', () => child.kill('SIGINT'));
    expect((await ended).errors).to.match(notice);
    expect((await run(['list', '*'], 'app', options).ended).errors).to.equal('');

    expect(await passGate('default')).to.equal('');
    expect(await passGate('app', options)).to.equal('');
  });

  it('reports with --all before a long copy is over, and then finishes it', async () => {
    // The scan has 240 pages of at least 50 ms each, so it outlasts the wait for the report, and that of `close` too.
    for (const source of servers.slice(1)) await source.command('DEBUG', 'POPULATE', 120_000, 'cache');
    await serverAt(servers, 0).restartEmpty();
    for (const proxy of proxies) proxy.delay(25);
    const { code, output } = await run(['status', '--all', '--json'], 'default').ended;

    expect((JSON.parse(output) as LockStatus).masters[0]?.state).to.equal('recovering');
    expect(code).to.equal(69);
    expect(await admissionOf(serverAt(servers, 0))).to.equal('admitted');
  });
});
