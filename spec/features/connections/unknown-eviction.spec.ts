import { expect } from 'chai';
import { HostileMaster } from '../../support/HostileMaster';
import { collectWarnings, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

describe('A server that does not report its eviction policy', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const servers: HostileMaster[] = [];
  afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));

  /** Opens a lock on a server that gives this reply to INFO, and returns what the lock says about eviction. */
  async function openWithInfo(reply: string): Promise<{ policy: unknown; warnings: readonly string[] }> {
    const replyTo = (command: string): Buffer | null => (/^info\b/i.test(command) ? Buffer.from(reply) : null);
    const server = await HostileMaster.start(replyTo, masters[0]?.port);
    servers.push(server);
    const warnings: string[] = [];
    const config = { host: server.host, port: server.port, options: GENEROUS_TIMEOUTS };
    const lock = await locks.open(config, collectWarnings(warnings));
    const policy = lock.getStatus().masters[0]?.maxmemoryPolicy;
    return { policy, warnings: warnings.filter((warning) => warning.includes('evict')) };
  }

  it('has no policy in the status, and causes a warning that calls it unknown', async () => {
    const info = String(await masters[0]?.command('INFO')).replace('maxmemory_policy:', 'some_other_field:');
    const { policy, warnings } = await openWithInfo(`$${Buffer.byteLength(info)}\r\n${info}\r\n`);

    expect(policy).to.equal(null);
    expect(warnings).to.have.length(1);
    expectWording(warnings).to.include('maxmemory-policy');
  });

  it('causes only the warning about INFO if that command is denied', async () => {
    const { policy, warnings } = await openWithInfo(
      "-NOPERM this user has no permissions to run the 'info' command\r\n",
    );

    expect(policy).to.equal(null);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.include('INFO');
  });
});
