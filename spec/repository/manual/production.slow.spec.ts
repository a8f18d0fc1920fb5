/**
 * Runs "A complete setup" of docs/operations.md with its own timeouts. Only the addresses and paths are replaced, and
 * the work where a test needs it to last or to fail.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ChildProcess } from 'node:child_process';
import { expect } from 'chai';
import { ACL_FILE, asAdmin, assertNothingDenied } from '../../support/aclFile';
import { useCommand } from '../../support/command';
import { freePort } from '../../support/freePort';
import { pageAt, ROOT } from '../../support/pages';
import { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { blockWith, replaced } from './fragments';
import { Programs } from './programs';

const PAGE = 'docs/operations.md';
const WORK = "sleep(100, 'done', { signal })";

const fileWith = (text: string): string =>
  blockWith(PAGE, text)
    .text.replace('/etc/redis/users.acl', ACL_FILE)
    .replaceAll('/etc/redis', join(ROOT, 'spec/support/certificates'));

describe('The complete production setup', function () {
  this.timeout(300_000);
  const redlock = useCommand(() => '');
  const servers: RedisServer[] = [];
  const children: ChildProcess[] = [];
  let programs: Programs;
  let config: string;

  beforeEach(async () => {
    programs = new Programs();
    config = fileWith('"connections"');
    for (const host of ['redis-a', 'redis-b', 'redis-c']) {
      const port = String(await freePort());
      // RedisServer adds a plain port, through which only the spec looks at the data.
      const settings = replaced(replaced(fileWith('tls-port'), '6379', port), '/var/lib/redis', '.');
      servers.push(await RedisServer.start({ config: settings }));
      config = replaced(config, `${host}:6379`, `127.0.0.1:${port}`);
    }
    writeFileSync(join(programs.folder, 'locks.json'), config);
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    await Promise.all(servers.splice(0).map((server) => server.stop()));
    programs.remove();
  });

  const eventually = (check: () => boolean | Promise<boolean>, what: string): Promise<void> =>
    until(check, what, PATIENT_MS);

  async function startService(work?: string) {
    const port = await freePort();
    const printed = blockWith(PAGE, 'createServer');
    const text = replaced(printed.text, '8080', `${port}, '127.0.0.1'`);
    const block = { ...printed, text: work === undefined ? text : replaced(text, WORK, work) };
    programs.build([block]);
    const child = programs.start(block);
    children.push(child);
    const log = { output: '', errors: '' };
    child.stdout.on('data', (chunk) => (log.output += String(chunk)));
    child.stderr.on('data', (chunk) => (log.errors += String(chunk)));
    const get = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${port}${path}`);
    const status = async (path: string): Promise<number | undefined> => (await get(path).catch(() => null))?.status;
    const metrics = async (): Promise<string> => (await get('/metrics')).text();
    await eventually(async () => child.exitCode !== null || (await status('/ready')) === 200, 'the service is ready');
    expect(child.exitCode, log.errors).to.equal(null);
    return { child, log, status, metrics };
  }

  /** Runs a command line that must succeed, and returns its output. */
  async function run(line: string): Promise<string> {
    const [, ...args] = line.split(' ').map((arg) => (arg.endsWith('.json') ? join(programs.folder, arg) : arg));
    const { code, output, errors } = await redlock(args).ended;
    expect(code, errors).to.equal(0);
    return output;
  }

  async function copiesOfLock(): Promise<number> {
    const found = await Promise.all(servers.map((server) => asAdmin(server, 'EXISTS', 'app:orders/17')));
    return found.filter(Boolean).length;
  }

  it('serves a request without a warning or a denied command, and exports what the alerts use', async () => {
    const { log, status, metrics } = await startService();

    expect([await status('/orders/17'), await status('/other')]).to.deep.equal([200, 404]);
    const counters = pageAt('examples/prometheus/alerts.yml').text.match(/lock_events{.*?}/g) ?? expect.fail();
    expect((await metrics()).split('\n')).to.include.members(counters.map((name) => `${name} 0`));
    await eventually(async () => (await metrics()).includes('lock_values{name="redlock.ready.2"} 1'), 'the gauge is 1');
    expect(log.output).to.include('127.0.0.1');
    expect(log.errors).to.equal('');
    await assertNothingDenied(servers);
  });

  it('locks with one master down, responds with 503 with two, and resumes when they are back', async () => {
    const { status, metrics } = await startService();
    const untilVotes = (count: number): Promise<void> =>
      eventually(async () => (await metrics()).includes(`"redlock.votes"} ${count}`), `${count} masters vote`);
    const statuses = async () => [await status('/orders/17'), await status('/ready')];
    await untilVotes(3);

    await servers[0]?.kill();
    await untilVotes(2);
    expect(await statuses()).to.deep.equal([200, 200]);

    await servers[1]?.kill();
    expect(await statuses()).to.deep.equal([503, 503]);
    expect(await metrics()).to.include('"redlock.failed"} 1');

    // Without `durable`, the quarantine would outlast this request.
    await Promise.all(servers.map((server) => server.start()));
    expect(await statuses()).to.deep.equal([200, 200]);
  });

  it('has commands that find a stuck lock and free it', async () => {
    const [stuck, other] = [await startService('new Promise(() => {})'), await startService()];
    void stuck.status('/orders/17');
    await eventually(async () => (await copiesOfLock()) >= 2, 'the lock is held');
    expect(await other.status('/orders/17')).to.equal(409);

    for (const line of blockWith(PAGE, 'redlock list').text.split('\n'))
      expect(await run(line))
        .to.include('orders/17')
        .and.include(`/${stuck.child.pid}/`);
    stuck.child.kill('SIGKILL');
    expect(await run(blockWith(PAGE, 'redlock release').text)).to.include(`/${stuck.child.pid}/`);

    expect(await other.status('/orders/17')).to.equal(200);
    await assertNothingDenied(servers);
  });

  it('passes the check before a restart with a copy of its file for admin', async () => {
    await startService();
    const asOperator = replaced(replaced(config, '"app"', '"admin"'), 'APP_', 'ADMIN_');
    writeFileSync(join(programs.folder, 'admin.json'), replaced(asOperator, '"key_prefix": "app:",', ''));

    expect((await run('redlock status --all --config admin.json')).match(/ ready /g)).to.have.lengthOf(3);
  });

  it('responds with 500 and logs the error if the work fails', async () => {
    const { log, status } = await startService("Promise.reject(new Error('card declined'))");

    expect(await status('/orders/17')).to.equal(500);
    await eventually(() => log.errors.includes('card declined'), 'the error is logged');
  });

  for (const name of ['SIGTERM', 'SIGINT'] as const) {
    it(`finishes its request, releases the lock and exits on ${name}`, async () => {
      const signalled = `new Promise((resolve) => (process.once('${name}', resolve), console.log('working')))`;
      const { child, log, status } = await startService(`${signalled}.then(() => ${WORK})`);
      const response = status('/orders/17');
      await eventually(() => log.output.includes('working'), 'the work has begun');
      child.kill(name);

      expect(await once(child, 'exit')).to.deep.equal([0, null]);
      expect([await response, await copiesOfLock()]).to.deep.equal([200, 0]);
    });
  }
});
