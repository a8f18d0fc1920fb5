import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { parseConfig } from '../../../lib/config/LockConfig';
import { PASS_THE_CLIENT } from '../../../lib/contract/configErrors';
import { certificatePath } from '../../support/certificatePath';
import { freePort } from '../../support/freePort';
import { collectWarnings, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';
import { resolveMasters } from '../../support/resolveMasters';

const read = (file: string): Buffer => readFileSync(certificatePath(file));
const [ca, cert, key] = [read('authority.crt'), read('client.crt'), read('client.key')];

describe('The TLS settings in the socket section of node-redis', () => {
  const locks = useLocks();
  let master: RedisServer;
  let port = 0;
  let url = '';

  before(async () => {
    port = await freePort();
    url = `rediss://127.0.0.1:${port}`;
    const files = { cert: 'server.crt', key: 'server.key', 'ca-cert': 'authority.crt' };
    const args = Object.entries(files).flatMap(([name, file]) => [`--tls-${name}-file`, certificatePath(file)]);
    // The server demands a client certificate.
    master = await RedisServer.start({ args: ['--tls-port', String(port), ...args] });
  });
  after(() => master.stop());

  /** Takes a lock, and returns the keys that the warnings are about. */
  async function lockWith(connection: object, options: object = {}): Promise<readonly string[]> {
    const config = { connection, options };
    const lock = await locks.open(config, collectWarnings([]));
    expect(await lock.mutex('key').withLock(() => master.command('EXISTS', 'key'))).to.equal(1);
    return parseConfig(config).warnings.map((warning) => warning.split(' ')[0] ?? '');
  }

  it('apply beside a rediss:// URL', async () => {
    expect(await lockWith({ url, socket: { tls: true, ca, cert, key } })).to.eql([]);
    expect(await lockWith({ url, socket: { ca: [ca], cert, key, servername: 'localhost' } })).to.eql([]);
  });

  it('turn verification off, with a warning', async () => {
    expect(await lockWith({ url, socket: { rejectUnauthorized: false, cert, key } })).to.eql(['connection.socket']);
  });

  it("give way to the lock's own settings, wherever those are", async () => {
    const socket = { ca: read('stranger.crt') };
    const tls = { ca, cert, key };
    const files = { ca_certs: 'authority.crt', certfile: 'client.crt', keyfile: 'client.key' };
    const query = Object.entries(files).map(
      ([name, file]) => `ssl_${name}=${encodeURIComponent(certificatePath(file))}`,
    );

    expect(await lockWith({ url, socket, tls })).to.eql(['connection.socket.ca']);
    expect(await lockWith({ url, socket }, { tls })).to.eql(['connection.socket.ca']);
    expect(await lockWith({ url: `${url}?${query.join('&')}`, socket })).to.eql(['connection.socket.ca']);
  });

  it('cause only a warning if the lock cannot use them', async () => {
    const unusable = [{ cert }, { key }, { ca: '/no/such/file' }, { servername: 'a:1' }, { rejectUnauthorized: 0 }];
    for (const connection of [...unusable.map((socket) => ({ url, socket })), { uri: url, socket: { ca } }]) {
      const config = parseConfig(connection);
      const [endpoint] = await resolveMasters(null, config, null);

      expect(endpoint?.tls).to.include({ rejectUnauthorized: null, servername: null });
      expect(config.warnings.join()).to.include(`socket.${Object.keys(connection.socket).join()} `);
    }
  });

  const shapes: Readonly<Record<string, (check: object) => object>> = {
    'a URL': (check) => ({ url, socket: { ca, cert, key, ...check } }),
    'an address in socket': (check) => ({ socket: { host: '127.0.0.1', port, tls: true, ca, cert, key, ...check } }),
    "the lock's own settings": (check) => ({ url, tls: { ca, cert, key }, socket: check }),
  };
  for (const [title, shape] of Object.entries(shapes)) {
    it(`include checkServerIdentity beside ${title}`, async () => {
      expect(await lockWith(shape({ checkServerIdentity: () => undefined }))).to.eql([]);

      let checks = 0;
      const checkServerIdentity = (): Error => {
        checks += 1;
        return new Error('It is not the pinned certificate');
      };
      const lock = locks.create({ connection: shape({ checkServerIdentity }) }, collectWarnings([]));
      const opening = lock.open(null).catch(() => {});
      await until(() => checks > 1, 'the first connection has been given up');
      expect(lock.isReady()).to.equal(false);
      await lock.close(null);
      await opening;
    });
  }
});

describe('The error of a lock that cannot reach its Sentinel group', () => {
  const locks = useLocks();

  it('says to pass the client if the connection has a natMap, and only then', async () => {
    const group = { sentinels: [{ host: '127.0.0.1', port: await freePort() }], name: 'locks' };
    const messageFor = async (connection: object): Promise<string> => {
      const lock = locks.create({ connection, options: { connect_timeout: 50 } }, collectWarnings([]));
      return (await thrownBy(lock.open(null), ConnectionException, 'NO_QUORUM')).message;
    };

    expect(await messageFor({ ...group, natMap: () => null }))
      .to.include('connection.natMap')
      .and.include(PASS_THE_CLIENT);
    expect(await messageFor(group)).not.to.include(PASS_THE_CLIENT);
  });
});
