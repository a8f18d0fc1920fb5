import { expect } from 'chai';
import { Redis } from 'ioredis';
import { createClient, createSentinel } from 'redis';
import { isStandalone } from '../../../lib/compat/sharedLocks';
import { parseConfig } from '../../../lib/config/LockConfig';
import { collectWarnings, existsOnAll, useLocks, useMasters } from '../../support/locks';
import { promptly, rejectionOf } from '../../support/waiting';

describe("A list of servers among a client's options", () => {
  const masters = useMasters(1);
  const locks = useLocks();
  const create = {
    ioredis: (options: object) => new Redis(masters[0]?.uri ?? '', { ...options, lazyConnect: true }),
    redis: (options: object) => createClient({ ...options, url: masters[0]?.uri ?? '' }),
  };

  for (const [name, options] of [
    ['ioredis', { nodes: [] }],
    ['ioredis', { nodes: '' }],
    ['ioredis', { nodes: 'a:7000,b:7000' }],
    ['redis', { nodes: [] }],
    ['redis', { sentinels: [], name: 'main' }],
  ] as const) {
    it(`is ignored if it could never work: ${name} with ${JSON.stringify(options)}`, async () => {
      const connection = create[name](options);
      const lock = await locks.open({ connection });

      expect(await lock.mutex('key').withLock(() => existsOnAll(masters, 'key'))).to.equal(true);
      expect(isStandalone(connection as never)).to.equal(true);
    });
  }

  const list = [{ port: 7000 }];

  it('is refused if it has the nodes of a cluster', () => {
    for (const client of [create.ioredis({ nodes: list }), create.redis({ nodes: list })])
      expect(() => parseConfig(client)).to.throw(/nodes.*Stop all processes/);
  });

  it('applies if it has Sentinels and comes with a name', () => {
    const clients = [{ sentinels: list, name: 'main' }, { sentinels: list }].map(create.redis);
    const kinds = parseConfig(clients).connections.map(({ client }) => client?.target().kind);

    expect(kinds).to.deep.equal(['sentinel', 'tcp']);
  });

  it('makes open fail, and not hang, if it is the empty list of a Sentinel client', async () => {
    const connection = createSentinel({ name: 'main', sentinelRootNodes: [] });
    const error = await promptly(rejectionOf(locks.open({ connection }, collectWarnings([]))), 'open has failed');

    expect(String(error)).to.include('no Sentinel');
  });
});
