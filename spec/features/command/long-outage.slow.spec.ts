import { expect } from 'chai';
import { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { useCommand } from '../../support/command';

/** The command line of the CronJob example, which waits for up to 12 hours. */
const JOB = ['run', 'report', '--skip', '--once-per', '12h', '--retry', '--', 'echo', 'ran'];

describe('redlock run, during a long wait without a terminal', function () {
  this.timeout(300_000);
  const start = useCommand(() => '');
  const servers: RedisServer[] = [];
  afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));

  /** Starts the job on a server of its own, which has first run the given command. */
  async function startAfter(...command: readonly string[]) {
    const server = await RedisServer.start();
    servers.push(server);
    await server.command(...command);
    const host = { server, errors: '', ...start(JOB, server.uri) };
    host.child.stderr?.on('data', (text: string) => (host.errors += text));
    return host;
  }

  async function startBehindHolder() {
    const host = await startAfter('SET', 'report', 'another holder', 'EX', '600');
    const queues = (): Promise<unknown> => host.server.command('KEYS', 'redlock:waiting:*report');
    await until(async () => String(await queues()) !== '', 'the command waits for the holder', PATIENT_MS);
    return host;
  }

  // Each report takes more than half a minute, so the hosts run at the same time.
  it('says why it has no quorum and keeps waiting, but says nothing about a busy lock', async () => {
    const healthy = await startBehindHolder();
    const cutOff = await startBehindHolder();
    await cutOff.server.kill();
    const denied = await startAfter('ACL', 'SETUSER', 'default', 'resetkeys', '~app:*', '~redlock:*');
    const full = await startAfter('CONFIG', 'SET', 'maxmemory', '1');
    const data = await startAfter('HSET', 'report', 'field', 'value');

    const haveReported = (): boolean => [cutOff, denied, full, data].every(({ errors }) => /no quorum/.test(errors));
    await until(haveReported, 'the hosts report their outages', 2 * PATIENT_MS);
    expect(cutOff.errors).to.match(/cannot vote[^]*no quorum.*unreachable/);
    expect(denied.errors).to.match(/no quorum.*NOPERM/);
    expect(full.errors).to.match(/no quorum.*OOM/);
    expect(data.errors).to.match(/no quorum.*foreign-key/);

    await healthy.server.command('RENAME', 'report', 'report redlock:once');
    await full.server.command('CONFIG', 'SET', 'maxmemory', '0');
    expect(await healthy.ended).to.deep.equal({ code: 0, output: '', errors: '' });
    expect(await full.ended).to.include({ code: 0, output: 'ran\n' });
  });

  it('runs a nightly job whose server is down from the start for more than half a minute', async () => {
    const server = await RedisServer.start();
    servers.push(server);
    await server.kill();
    const { child, ended } = start(['run', 'report', '--skip', '--once-per', '12h', '--', 'echo', 'ran'], server.uri);
    let errors = '';
    child.stderr?.on('data', (text: string) => (errors += text));
    await until(() => errors.includes('still waiting'), 'the command reports the outage', 2 * PATIENT_MS);
    expect(errors).to.include('unreachable');
    await server.start();

    expect(await ended).to.include({ code: 0, output: 'ran\n' });
  });
});
