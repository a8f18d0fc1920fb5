import type { DataLosses } from './DataLosses';
import { runJob } from './runJob';
import { PLAIN } from './schedule/Application';
import type { IdlePeriod } from './schedule/Schedule';
import { type SimulatedSystem, TERMINATION_MS } from './SimulatedSystem';

/** Lets time pass in which no process uses the masters. Afterwards a client runs only if a step starts it. */
export class IdlePeriods {
  constructor(
    private readonly system: SimulatedSystem,
    private readonly losses: DataLosses,
  ) {}

  run({ kind, ms }: IdlePeriod): void {
    const { system } = this;
    for (const client of system.clients) system.end(client);
    system.advance(TERMINATION_MS);
    if (kind === 'idle') return system.advance(ms);

    system.checker.conditions.isFaultFree = false;
    const servers = system.servers.current;
    const wereAdmitted = system.masterSets.every((set) => set.voters.every((voter) => set.isAdmitted(voter)));
    for (const [master, server] of servers.entries()) {
      server.endFaults();
      this.losses.restart(server, { kind: 'restart', master, ms, data: 'kept' });
    }
    system.advance(ms);
    const canReplay = servers.every(({ hasAppendOnlyFile }) => hasAppendOnlyFile);
    if (wereAdmitted && canReplay && ms > system.guardMs + EXPIRY_MARGIN_MS) this.#requireLockAtOnce();
  }

  /** The append-only files show that every heartbeat has expired, so the masters need no quarantine. */
  #requireLockAtOnce(): void {
    const job = { key: 'morning', workMs: 0, keepMs: 0 };
    const client = this.system.startGuest(PLAIN, (guest) => void runJob(guest, job));
    this.system.advance(FIRST_LOCK_MS);
    client.process.kill();
    if (client.grantCount > 0) return;
    this.system.checker.violations.add('late start', `no lock after a long stop; ${client.lastFailure}`);
  }
}

/** A heartbeat expires two heartbeat intervals after the restart guard, and the masters' clocks drift. */
const EXPIRY_MARGIN_MS = 15_000;

const FIRST_LOCK_MS = 3000;
