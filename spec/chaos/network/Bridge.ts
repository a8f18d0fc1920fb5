/** The bridge that joins all hosts of a run, and drops packets between them. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { Host, NAMESPACES } from './Host';

const NAME = 'br0';
/** The address of this process. Its own packets are not forwarded by the bridge, so the rules do not apply to them. */
const ADDRESS = '10.77.0.1';
const TABLE = 'bridge chaos';
const CHAIN = `${TABLE} faults`;

export class Bridge {
  /** Call this only in private network and mount namespaces, because nothing is cleaned up. */
  constructor() {
    mkdirSync(NAMESPACES, { recursive: true });
    // A private folder lets several runs use the same names for their hosts.
    execFileSync('mount', ['-t', 'tmpfs', 'none', NAMESPACES]);
    ip([`link add name ${NAME} type bridge`, `addr add ${ADDRESS}/24 dev ${NAME}`, `link set ${NAME} up`]);
    nft([`add table ${TABLE}`, `add chain ${CHAIN} { type filter hook forward priority 0; }`]);
  }

  /** @param log the file to which the host's processes write their output */
  addHost(name: string, address: string, log: string): Host {
    ip([
      `netns add ${name}`,
      `link add name ${name} type veth peer name eth0 netns ${name}`,
      `link set ${name} master ${NAME} up`,
    ]);
    // With segmentation offload, the bridge would see many TCP segments as one packet, and drop all of them or none.
    ip(['link set lo up', `addr add ${address}/24 dev eth0`, 'link set eth0 gso_max_segs 1 up'], ['-netns', name]);
    return new Host(name, address, log);
  }

  /** Replaces all rules in one transaction. */
  setRules(rules: readonly string[]): void {
    nft([`flush chain ${CHAIN}`, ...rules.map((rule) => `add rule ${CHAIN} ${rule}`)]);
  }

  /**
   * Delays the packets to and from a host, by routing its link through `wirefilter`. That program works in user space,
   * whereas `tc netem` needs a kernel module that many virtual machines lack.
   */
  delay({ name }: Host, roundTripMs: number): void {
    const [hostSide, bridgeSide, joint] = [`${name}-near`, `${name}-far`, `${name}-br`];
    ip([
      `tuntap add dev ${hostSide} mode tap`,
      `tuntap add dev ${bridgeSide} mode tap`,
      `link add name ${joint} type bridge`,
      `link set ${joint} up`,
      `link set ${name} master ${joint}`,
      `link set ${hostSide} master ${joint} up`,
      `link set ${bridgeSide} master ${NAME} up`,
    ]);
    // Only the second end of a wirefilter can be a TAP device, so a hub stands in for the first.
    const hub = `${NAMESPACES}/.${name}-hub`;
    execFileSync('vde_switch', ['--daemon', '--hub', '--tap', hostSide, '--sock', hub], { stdio: 'ignore' });
    // wirefilter exits at the end of its input, so that is a pipe that stays open.
    const args = ['-v', `${hub}:tap://${bridgeSide}`, '-d', String(roundTripMs / 2)];
    spawn('wirefilter', args, { stdio: ['pipe', 'ignore', 'inherit'], detached: true });
  }
}

function ip(commands: readonly string[], options: readonly string[] = []): void {
  execFileSync('ip', [...options, '-batch', '-'], { input: `${commands.join('\n')}\n` });
}

function nft(commands: readonly string[]): void {
  execFileSync('nft', [commands.join('; ')]);
}
