import { expect } from 'chai';
import type { VotingSlot } from '../../../../lib/config/MasterEndpoint';
import { MasterError } from '../../../../lib/protocol/errors';
import { parseClusterNodes, parseClusterSlots } from '../../../../lib/master/topology/clusterReplies';
import { endpointFor, locatedBy, PORT, type Responder, useStubbedTopology } from '../../../support/stubbedTopology';

const POLL_MS = 1_000;

const slotAt = (...hosts: readonly string[]): VotingSlot => {
  return { kind: 'slot', slot: 100, hashTag: '{tag}', cluster: { nodes: hosts.map((host) => ({ host, port: PORT })) } };
};

/** A node of the cluster of these hosts, of which the first serves the slots. Each host's name is also its node id. */
function nodeOf(hosts: readonly string[], lastSlot = 16383): Responder {
  return (command) =>
    command === 'CLUSTER SLOTS'
      ? [[0, lastSlot, ...hosts.map((host) => [host, PORT, host])]]
      : hosts.map((host) => `${host} ${host}:${PORT} master - 0 0 1 connected\n`).join('');
}

describe('The nodes of a cluster', () => {
  const topology = useStubbedTopology();

  function startCluster(...hosts: readonly string[]): void {
    for (const host of hosts) topology().hosts.set(host, nodeOf(hosts));
  }

  it('are replaced by those that discovery names', async () => {
    startCluster('old');
    startCluster('new');
    const watcher = topology().watch(slotAt('old'));
    expect(await locatedBy(watcher)).to.equal('old');
    watcher.updateEndpoint(endpointFor(slotAt('new')));

    expect(await locatedBy(watcher)).to.equal('new');
    expect([...topology().closed]).to.eql(['old']);
  });

  it('report a slot that none of them serves', async () => {
    topology().hosts.set('a', nodeOf(['a'], 99));

    expect(await locatedBy(topology().watch(slotAt('a')))).to.equal('cluster-down');
  });

  it('are taken for a new cluster only after a long silence, if just one of them has joined another', async () => {
    startCluster('a', 'b', 'c');
    await topology()
      .watch(slotAt('a', 'b', 'c'))
      .locate();
    await topology().clock.tickAsync(POLL_MS);
    topology().hosts.clear();
    topology().hosts.set('c', nodeOf(['stranger']));
    await topology().clock.tickAsync(14 * POLL_MS);
    expect(topology().moves).to.eql([]);

    await topology().clock.tickAsync(5 * POLL_MS);
    expect(topology().moves.join()).to.include('stranger');
  });
});

describe("A node's reply about its cluster", () => {
  const slotsIn = (reply: unknown) => parseClusterSlots(reply, [], 'node:1');

  for (const [title, parse] of [
    ['the nodes are not text', () => parseClusterNodes('node:1', [])],
    ['the slots are not a list', () => slotsIn('OK')],
    ['a range has no bounds', () => slotsIn([['first', 'last', ['a', PORT]]])],
    ['a primary has no port', () => slotsIn([[0, 1, ['a', 0]]])],
  ] as const) {
    it(`is rejected if ${title}`, () => {
      expect(parse).to.throw(MasterError, 'unexpected reply');
    });
  }

  it('is used without a replica that has no port', () => {
    const [range] = slotsIn([[0, 1, ['a', PORT], ['b', 0], ['c', PORT]]]);

    expect(range?.replicas.map(({ address }) => address.host)).to.eql(['c']);
  });

  it('gives the host of the reporting node if no node has a name, because their ports may be published there', () => {
    expect(slotsIn([[0, 1, ['?', PORT, 'a', ['ip', '10.0.0.2']]]])[0]?.primary.address.host).to.equal('node');
  });

  it('gives the IP address of a node without a host name, or else the host of the reporting node', () => {
    const nodes = [
      ['?', PORT, 'a', ['ip', '10.0.0.2']],
      ['?', PORT, 'b', ['ip', '']],
      ['?', PORT],
      [null, PORT, 'c', ['ip', '10.0.0.3']],
    ];
    const hosts = slotsIn(nodes.map((node) => [0, 1, node])).map(({ primary }) => primary.address.host);

    expect(hosts).to.eql(['10.0.0.2', 'node', 'node', 'node']);
  });

  it('has the lowest epoch where it gives none', () => {
    expect([slotsIn([[0, 1, ['a', PORT]]])[0]?.epoch, parseClusterNodes('node:1', 'id')[0]?.epoch]).to.eql([0, 0]);
  });
});
