import { expect } from 'chai';
import { freePort } from '../../support/freePort';
import { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { ClusterCounterpart } from '../comparison/ClusterCounterpart';
import type { Word } from '../comparison/Operation';

/** Commands to send to both nodes. The first node serves the first voting slot, and the second serves the rest. */
const COMMANDS: readonly (readonly Word[])[] = [
  ['SET', '{redlock:258}a', 1],
  ['GET', '{redlock:258}b'],
  ['GET', '{redlock:45}a'],
  ['DEL', '{redlock:258}a', '{redlock:45}a'],
  ['DEL', '{redlock:258}a', '{redlock:258}b'],
  ['EVAL', 'return 1', 0],
  ['EVAL', 'return 1', 1, '{redlock:258}a'],
  ['EVAL', 'return 1', 1, '{redlock:258}b'],
  ['EVAL', 'return 1', 2, '{redlock:258}a', '{redlock:258}b'],
  ['EVAL', 'return 1', 2, '{redlock:258}a', '{redlock:45}a'],
  ['EVAL', "return redis.pcall('get', '{redlock:258}a')", 0],
  ['EVAL', "return redis.pcall('get', '{redlock:258}b')", 0],
  ['EVAL', "return redis.pcall('exists', '{redlock:258}a', '{redlock:258}b')", 0],
  ['EVAL', "return redis.pcall('get', '{redlock:45}a')", 0],
  ['EVAL', "return redis.pcall('set', '{redlock:258}b', '1')", 1, '{redlock:258}a'],
  ['EVAL', "return redis.pcall('del', '{redlock:258}b')", 0],
];

describe('A node of the simulated Redis Cluster', () => {
  const servers: RedisServer[] = [];
  let ids: readonly string[];

  before(async () => {
    for (let number = 0; number < 2; number += 1) {
      const args = ['--cluster-enabled', 'yes', '--cluster-port', String(await freePort())];
      servers.push(await RedisServer.start({ args: [...args, '--cluster-node-timeout', '2000'] }));
    }
    const [first, second] = servers as [RedisServer, RedisServer];
    ids = (await Promise.all(servers.map((server) => server.command('CLUSTER', 'MYID')))) as string[];
    await first.command('CLUSTER', 'ADDSLOTSRANGE', 0, 5399);
    await second.command('CLUSTER', 'ADDSLOTSRANGE', 5400, 16_383);
    for (const [index, server] of servers.entries()) await server.command('CLUSTER', 'SET-CONFIG-EPOCH', index + 1);
    const port = /@(\d+)/.exec(String(await second.command('CLUSTER', 'NODES')))?.[1] ?? '';
    await first.command('CLUSTER', 'MEET', second.host, second.port, port);
    await until(
      async () => {
        const replies = await Promise.all(servers.map((server) => server.command('CLUSTER', 'INFO')));
        return replies.every((text) => String(text).includes('cluster_state:ok'));
      },
      'the cluster is up',
      PATIENT_MS,
    );
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  /** Replaces real addresses with the host names of the simulation. */
  function named(reply: unknown): unknown {
    if (typeof reply !== 'string') return reply;
    return servers.reduce((text, { port }, index) => text.replaceAll(`127.0.0.1:${port}`, `m${index}:6379`), reply);
  }

  /** A node's own line of CLUSTER NODES, without its address. */
  function parseOwnLine(reply: unknown, own: readonly string[]): string {
    const line = String(reply)
      .split('\n')
      .find((line) => line.includes('myself'));
    const text = own.reduce((result, id, index) => result.replaceAll(id, `id${index}`), line ?? '');
    return text.replace(/ \S+@\S+/, '');
  }

  it('gives the same replies as a real node, including during a slot migration', async () => {
    const [first, second] = servers as [RedisServer, RedisServer];
    const simulated = new ClusterCounterpart({ votes: [0, 1, 1] });
    const errorOf = (error: Error): string => error.message;
    const compare = async (): Promise<void> => {
      for (const [number, server] of servers.entries()) {
        for (const words of COMMANDS) {
          const real = named(await server.command(...words).catch(errorOf));
          expect(simulated.ask(number, ...words), `m${number} ${words.join(' ')}`).to.deep.equal(real);
        }
      }
      const ownIds = simulated.cluster.nodes.map(({ id }) => id);
      const [real, own] = [await first.command('CLUSTER', 'NODES'), simulated.ask(0, 'CLUSTER', 'NODES')];
      expect(parseOwnLine(own, ownIds)).to.equal(parseOwnLine(real, ids));
      // Compare only the first range, because the simulated cluster has more nodes.
      const firstRangeOf = (reply: unknown): unknown => (reply as [[number, number]])[0].slice(0, 2);
      const slots = await first.command('CLUSTER', 'SLOTS');
      expect(firstRangeOf(simulated.ask(0, 'CLUSTER', 'SLOTS'))).to.deep.equal(firstRangeOf(slots));
    };
    await compare();
    await second.command('CLUSTER', 'SETSLOT', 5399, 'IMPORTING', ids[0] as string);
    await first.command('CLUSTER', 'SETSLOT', 5399, 'MIGRATING', ids[1] as string);
    simulated.cluster.nodes[0]?.migrating.set(1, 1);
    simulated.cluster.nodes[1]?.importing.set(1, 0);
    await compare();
  });
});
