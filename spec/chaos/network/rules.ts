/** The hosts' addresses, and the nftables rules that drop packets between them. */

/** The number of client hosts in every scenario. */
export const CLIENTS = 3;

/** The IPv4 address of a master. Masters and clients are numbered from 0. */
export const master = (index: number): string => `10.77.0.${10 + index}`;

/** The IPv4 address of a client. */
export const client = (index: number): string => `10.77.0.${100 + index}`;

/** The rules that separate some hosts from all others. The hosts can still reach each other. */
export function cutOff(...addresses: readonly string[]): readonly string[] {
  const side = `{ ${addresses.join(', ')} }`;
  return [`ip saddr ${side} ip daddr != ${side} drop`, `ip saddr != ${side} ip daddr ${side} drop`];
}

/** The rule that drops a random share of the IP packets in each direction. It spares ARP. */
export function packetLoss(percent: number): readonly string[] {
  return [`ether type ip numgen random mod 100 < ${percent} drop`];
}
