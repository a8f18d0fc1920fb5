import { expect } from 'chai';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import type { Master } from '../../support/Master';
import { startMasters, startServers } from '../../support/masters';
import { pageAt, proseOf, README, type Block, type Page } from '../../support/pages';
import { SentinelServer } from '../../support/SentinelServer';

const GROUPS = ['locks-a', 'locks-b', 'locks-c'] as const;
const PORT = /\b(?:63|263|70)\d\d\b/g;

/** The ports in the paragraphs that tell the reader to run `redis-server`. */
function portsStartedBy(page: Page): readonly number[] {
  const paragraphs = proseOf(page).join('\n').split('\n\n');
  const steps = paragraphs.filter((text) => text.includes('`redis-server --port'));
  return (steps.join(' ').match(PORT) ?? []).map(Number);
}

function passwordIn(file: string): string {
  return /^requirepass (\S+)$/m.exec(pageAt(file).text)?.[1] ?? expect.fail(`${file} sets no password`);
}

/**
 * The servers that a reader of the manual sets up. An example gets only those of its own page and of the README, with
 * their passwords. Otherwise it could pass here, and fail for a reader who has followed every step.
 */
export class ReaderServers {
  private constructor(
    readonly masters: readonly Master[],
    readonly groupMasters: readonly Master[],
    private readonly sentinels: readonly SentinelServer[],
    private readonly cluster: RedisCluster,
  ) {}

  static async start(): Promise<ReaderServers> {
    const password = passwordIn('examples/redis/server.conf');
    const settings = [`requirepass ${passwordIn('examples/redis/sentinel.conf')}`];
    const groupMasters = await startServers(GROUPS.length, { args: ['--requirepass', password] });
    const watched = groupMasters.map(({ port }, index) => ({ name: GROUPS[index] ?? '', port, quorum: 2, password }));
    const sentinels = await Promise.all(GROUPS.map(() => SentinelServer.start(watched, settings)));
    return new ReaderServers(await startMasters(3), groupMasters, sentinels, await RedisCluster.start());
  }

  /** Replaces the ports in a block with those of these servers, and fails if its reader has no server on one. */
  withTestPorts(block: Block): Block {
    const text = block.text.replace(PORT, (port) => {
      const server = this.serverAt(Number(port), block.file);
      return String(server?.port ?? expect.fail(`the reader of ${block.file} has no server on port ${port}`));
    });
    return { ...block, text };
  }

  async stop(): Promise<void> {
    await Promise.all(this.sentinels.map((sentinel) => sentinel.stop()));
    await Promise.all([...this.masters, ...this.groupMasters].map((master) => master.stop()));
    await this.cluster.stop();
  }

  /** The page on deployments counts up from 26381 for its Sentinels, and from 7001 for the nodes of its cluster. */
  private serverAt(port: number, file: string): { readonly port: number } | undefined {
    if (file === 'docs/deployments.md') return this.sentinels[port - 26381] ?? this.cluster.nodes[port - 7001];
    const page = pageAt(file.startsWith('examples/') ? 'docs/recipes.md' : file);
    return this.masters[portsStartedBy(page).indexOf(port)] ?? this.masters[portsStartedBy(README).indexOf(port)];
  }
}
