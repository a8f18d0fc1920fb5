/** Valkey 9.2 refuses SCRIPT LOAD at `maxmemory`, and still runs EVAL. A proxy gives any server that rule. */
import { connect, type Socket } from 'node:net';
import { expect } from 'chai';
import { codeOf } from '../../support/codeOf';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { startServers } from '../../support/masters';
import { ProxyServer } from '../../support/ProxyServer';
import { encodeCommand, parseReply } from '../../support/resp';
import { until } from '../../support/until';

class LoadRefusingProxy extends ProxyServer {
  /** The error with which SCRIPT LOAD is refused, or null if it is passed on. */
  refusal: string | null = null;
  refusedCount = 0;

  private constructor(private readonly targetPort: number) {
    super();
  }

  static start(targetPort: number): Promise<LoadRefusingProxy> {
    return new LoadRefusingProxy(targetPort).listen();
  }

  protected serve(client: Socket): void {
    const server = connect({ port: this.targetPort, host: this.host, noDelay: true });
    this.track(client, server);
    server.pipe(client);
    client.on('close', () => server.destroy());
    let pending = Buffer.alloc(0);
    client.on('data', (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      for (let parsed = parseReply(pending); parsed !== null; parsed = parseReply(pending)) {
        server.write(this.#replace(parsed.value as string[]) ?? pending.subarray(0, parsed.end));
        pending = pending.subarray(parsed.end);
      }
    });
  }

  /** The server sends the error itself, so that it keeps its place among the replies. */
  #replace([name, subcommand]: readonly string[]): Buffer | string | null {
    if (this.refusal === null || !/^script load$/i.test(`${name} ${subcommand}`)) return null;
    this.refusedCount += 1;
    return encodeCommand(['EVAL', 'return { err = ARGV[1] }', 0, this.refusal]);
  }
}

describe('A server that has lost its scripts, and refuses SCRIPT LOAD', () => {
  const masters = useMasters(1, startServers);
  const locks = useLocks();
  const command = (...words: readonly [string, ...string[]]): Promise<unknown[]> =>
    Promise.all(masters.map((master) => master.command(...words)));
  let proxy: LoadRefusingProxy;

  beforeEach(async () => {
    proxy = await LoadRefusingProxy.start(masters[0]?.port ?? 0);
  });
  afterEach(async () => {
    await command('CONFIG', 'SET', 'maxmemory', '0');
    await proxy.close();
  });

  async function reconnectWith(refusal: string): Promise<void> {
    proxy.refusal = refusal;
    await command('SCRIPT', 'FLUSH');
    await command('CLIENT', 'KILL', 'TYPE', 'normal');
    await until(() => proxy.refusedCount > 0, 'the handshake has tried to load a script');
  }

  it('renews and releases a held lock while it is full, and grants locks again afterwards', async () => {
    const lock = await locks.opener([proxy])({ logger: { warn(): void {} } });
    const lease = await lock.mutex('import').acquire();
    await command('CONFIG', 'SET', 'maxmemory', '1');
    await reconnectWith("OOM command not allowed when used memory > 'maxmemory'.");

    await lease.extend(LONG);
    expect(await lease.release()).to.include({ kind: 'released' });
    expect(await codeOf(lock.mutex('next').acquire({ timeout: 0 }))).to.equal('NO_QUORUM');
    expect(proxy.refusedCount, 'the uploads').to.equal(1);

    await command('CONFIG', 'SET', 'maxmemory', '0');
    expect(await lock.mutex('next', { timeout: LONG }).withLock(() => 'done')).to.equal('done');
  });

  it('does not vote if it has another reason', async () => {
    const lock = await locks.opener([proxy])({ logger: { warn(): void {} } });
    await reconnectWith('BUSY Redis is busy running a script.');
    await until(() => lock.getStatus().masters[0]?.lastError?.includes('BUSY') === true, 'the handshake has failed');

    expect(lock.isReady()).to.equal(false);
  });
});
