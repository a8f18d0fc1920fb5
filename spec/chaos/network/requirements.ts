/** Checks that a machine can run a network scenario, so that an unsuitable one gets an explanation at the start. */
import { spawnSync } from 'node:child_process';
import type { Scenario } from './scenarios';

export interface Machine {
  readonly platform: NodeJS.Platform;
  readonly isRoot: boolean;
  has(program: string): boolean;
  canCreateNamespaces(): boolean;
}

/** The programs that every scenario runs besides Redis, with their Debian packages. */
const PROGRAMS = {
  unshare: 'util-linux',
  nsenter: 'util-linux',
  ip: 'iproute2',
  nft: 'nftables',
};
const DELAY_PROGRAMS = { vde_switch: 'vde-switch', wirefilter: 'vde-wirefilter' };

/**
 * Why the machine cannot run the scenario, or null if it can.
 *
 * @param scenario null for a partition, which adds no delay
 */
export function findUnmetRequirement(machine: Machine, scenario: Scenario | null): string | null {
  if (machine.platform !== 'linux') {
    return `chaos:network needs Linux, because it uses network namespaces and nftables. "npm run chaos" runs on ${machine.platform}.`;
  }
  if (!machine.isRoot) {
    return 'chaos:network needs root, because it creates network namespaces. "npm run chaos" runs without root.';
  }
  const needed = Object.entries({ ...PROGRAMS, ...(scenario?.roundTripMs === undefined ? {} : DELAY_PROGRAMS) });
  const missing = needed.filter(([program]) => !machine.has(program));
  if (missing.length > 0) {
    const programs = missing.map(([program]) => program).join(', ');
    const packages = [...new Set(missing.map(([, debianPackage]) => debianPackage))].join(' ');
    return `chaos:network needs ${programs} on the PATH. On Debian or Ubuntu, run: apt-get install ${packages}`;
  }
  if (!machine.canCreateNamespaces()) {
    return 'chaos:network is not permitted to create namespaces. A container needs CAP_SYS_ADMIN and CAP_NET_ADMIN.';
  }
  return null;
}

export function thisMachine(): Machine {
  const succeeds = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0;
  return {
    platform: process.platform,
    isRoot: process.getuid?.() === 0,
    has: (program) => succeeds('sh', '-c', 'command -v "$0"', program),
    canCreateNamespaces: () => succeeds('unshare', '--net', '--mount', 'ip', 'link', 'set', 'lo', 'up'),
  };
}
