/** Imitates a container's CPU limit with SIGSTOP and SIGCONT. Unlike a cgroup, this needs no root. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { Child } from '../../support/Child';
import { CpuQuota } from './CpuQuota';

export function canLimitCpu(): boolean {
  return existsSync('/proc/self/schedstat');
}

/** Limits a process to a percentage of one core, until it exits. */
export function limitCpu(child: Child, percent: number): void {
  const quota = new CpuQuota(percent, performance.now());
  let chargedMs = cpuMsOf(child) ?? 0;
  const check = (): void => {
    if (child.hasExited) return;
    const totalMs = cpuMsOf(child) ?? chargedMs;
    // The total falls when a thread ends.
    const { mayRun, forMs } = quota.charge(Math.max(0, totalMs - chargedMs), performance.now());
    chargedMs = totalMs;
    if (mayRun) child.resume();
    else child.pause();
    setTimeout(check, forMs).unref();
  };
  check();
}

/** The CPU time of all threads, including V8's compiler and garbage collector. Null if one ends while it is read. */
function cpuMsOf(child: Child): number | null {
  const threads = `/proc/${child.process.pid}/task`;
  try {
    const nanos = readdirSync(threads).map((id) => parseInt(readFileSync(`${threads}/${id}/schedstat`, 'latin1')));
    return nanos.reduce((sum, each) => sum + each, 0) / 1e6;
  } catch {
    return null;
  }
}
