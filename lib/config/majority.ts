/** The smallest quorum that a process can be configured with. Any two sets of this size have a master in common. */
export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}
