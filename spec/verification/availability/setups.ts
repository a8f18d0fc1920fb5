/** How the masters of a row are set up: without users, or as "ACL users" in docs/connecting.md recommends. */

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RedisLockOptions } from '../../../lib';
import { aclTextFor } from '../../support/aclFile';
import { serverBinary } from '../../support/masterSource';
import type { RedisServer } from '../../support/RedisServer';
import { removeFolder } from '../../support/removeFolder';
import { TTL_MS, type Login } from './Client';
import type { Site } from './Site';

export interface Setup {
  /** The arguments of a master, or of the nodes of a cluster. */
  serverArgs(site: Site, kind: 'master' | 'cluster'): Promise<readonly string[]>;
  /** The lines with which a Sentinel logs in to the servers of a group. */
  sentinelLines(group: string): readonly string[];
  /** Stores the keys that a master has before the first client connects. On a cluster, the hash tag selects its slot. */
  fill(master: Pick<RedisServer, 'command'>, hashTag?: string): Promise<void>;
  readonly login: Login;
  readonly options: RedisLockOptions;
}

export const WITHOUT_USERS: Setup = {
  serverArgs: async () => [],
  sentinelLines: () => [],
  fill: async () => {},
  login: {},
  options: {},
};

const ADMIN = { username: 'admin', password: 'ADMIN_PASSWORD' } as const;

/** Makes the changes that "Extra permissions" in docs/deployments.md lists for a cluster with the drop-in class. */
const forCluster = (acl: string): string =>
  acl
    .replace('~redlock:guard', '~{redlock:*}app:* ~{redlock:*}redlock:*')
    .replace(/^user app .*/m, '$& +cluster|nodes +cluster|slots +cluster|info');

export const WITH_ACL_FILE: Setup = {
  async serverArgs(site, kind) {
    const folder = mkdtempSync(join(tmpdir(), 'acl-'));
    site.onClose(async () => removeFolder(folder));
    const [file, acl] = [join(folder, 'users.acl'), aclTextFor(await serverBinary())];
    writeFileSync(file, kind === 'cluster' ? forCluster(acl) : acl);
    // Replicas log in as this user, and so do the commands of the row.
    return ['--aclfile', file, '--masteruser', ADMIN.username, '--masterauth', ADMIN.password];
  },
  sentinelLines: (group) => [
    `sentinel auth-user ${group} ${ADMIN.username}`,
    `sentinel auth-pass ${group} ${ADMIN.password}`,
  ],
  /** Another service has a lock, a run marker and a cached page. The user `app` may read none of them. */
  async fill(master, hashTag = '') {
    for (const key of ['other:lock', 'other:job redlock:once'])
      await master.command('SET', hashTag + key, 'theirs', 'PX', TTL_MS);
    await master.command('SET', `${hashTag}other:page`, 'html');
  },
  login: { username: 'app', password: 'APP_PASSWORD' },
  options: { key_prefix: 'app:' },
};
