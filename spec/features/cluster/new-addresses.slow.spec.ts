import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { ClusterNode } from '../../support/cluster/ClusterNode';
import { useLocks } from '../../support/locks';
import { removeFolder } from '../../support/removeFolder';
import { PATIENT_MS, until } from '../../support/until';
import { useClusters, waitUntilReady } from './setup';

/** Linux treats all of 127.0.0.0/8 as loopback. */
const NEW_HOST = '127.0.0.2';

describe('A cluster whose nodes have returned on new addresses, and still report the old ones for themselves', () => {
  const locks = useLocks();
  const startCluster = useClusters();
  let folder: string;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'cluster-settings-'))));
  after(() => removeFolder(folder));

  const clientsOf = async (node: ClusterNode): Promise<readonly string[]> =>
    String(await node.command('CLIENT', 'LIST'))
      .split('\n')
      .filter((line) => line !== '' && !line.includes('cmd=client|list'))
      .map((line) => /^id=\d+ .*? laddr=[\d.]+/.exec(line)?.[0] ?? line);
  const pollCountOf = async (node: ClusterNode): Promise<number> =>
    Number(/cmdstat_cluster\|slots:calls=(\d+)/.exec(String(await node.command('INFO', 'commandstats')))?.[1] ?? 0);

  it('is used at the new addresses, without reconnecting', async () => {
    const settings = join(folder, 'address.conf');
    writeFileSync(settings, '');
    const { nodes } = await startCluster({ args: ['--include', settings] });
    writeFileSync(settings, `bind 127.0.0.1 ${NEW_HOST}\nbind-source-addr ${NEW_HOST}\n`);
    for (const node of nodes) await node.server.restart();
    const hasHealed = async (node: ClusterNode): Promise<boolean> =>
      String(await node.command('CLUSTER', 'NODES')).split(NEW_HOST).length === nodes.length &&
      String(await node.command('CLUSTER', 'INFO')).includes('cluster_state:ok');
    for (const node of nodes) await until(() => hasHealed(node), 'the node knows the new addresses', PATIENT_MS);
    const waitForPolls = async (count: number): Promise<void> => {
      const before = await Promise.all(nodes.map(pollCountOf));
      for (const [index, node] of nodes.entries()) {
        await until(async () => (await pollCountOf(node)) >= (before[index] ?? 0) + count, 'it is polled', PATIENT_MS);
      }
    };

    const cluster = nodes.map(({ port }) => `${NEW_HOST}:${port}`);
    const lock = await locks.open({ connection: { cluster } });
    await waitUntilReady(lock);
    const clients = await Promise.all(nodes.map(clientsOf));
    await waitForPolls(3);

    expect(await Promise.all(nodes.map(clientsOf))).to.deep.equal(clients);
    expect(clients.flat().filter((client) => !client.endsWith(NEW_HOST))).to.deep.equal([]);
  });
});
