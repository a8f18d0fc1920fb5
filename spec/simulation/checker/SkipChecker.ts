import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import type { Network } from '../network/Network';
import { tokensAt } from '../server/MasterSet';
import type { Voter } from '../server/Voter';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';

/**
 * Checks that a job is not skipped in silence: of the calls of `oncePer` that overlap in time, one starts the job or gets an
 * error. The masters may hang, be slow or reject writes meanwhile.
 *
 * All calls may return null if one of these happens while they are pending:
 *
 * - The job's key or its run marker holds a token from before the first call, such as the marker of an earlier run.
 * - A caller crashes, stalls, closes its lock or is cut off from a master, and so cannot remove what its attempts left behind.
 * - A master restarts, is replaced or is being recovered, which can bring back a token that was already removed.
 */
export class SkipChecker {
  /** By the key of the job. */
  readonly #ticks = new Map<string, Tick>();

  constructor(
    private readonly environment: Environment,
    private readonly network: Network,
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  /** Returns the function to call when the call settles, with whether it has returned null. */
  onCalled(client: Client, key: string): (wasSkipped: boolean) => void {
    const current = this.#ticks.get(key);
    const tick = current !== undefined && isPending(current) ? current : this.#startTick(client, key);
    const call: Call = { client, closeCount: client.closeCount, isPending: true };
    tick.calls.push(call);
    this.afterEvent();
    return (wasSkipped) => {
      call.isPending = false;
      tick.isExcused ||= !wasSkipped || this.#isDisturbed(key, tick);
      if (isPending(tick)) return;
      this.#ticks.delete(key);
      if (tick.isExcused) return;
      this.violations.add('skipped job', `nobody ran ${key}, and all ${tick.calls.length} calls returned null`);
    };
  }

  afterEvent(): void {
    for (const [key, tick] of this.#ticks) tick.isExcused ||= this.#isDisturbed(key, tick);
  }

  #startTick({ masters }: Client, key: string): Tick {
    const { nowMs, tokenOwners } = this.environment;
    const earlierTokens = new Set(tokenOwners.keys());
    const tick: Tick = { startedMs: nowMs, voters: masters.voters, earlierTokens, calls: [], isExcused: false };
    this.#ticks.set(key, tick);
    return tick;
  }

  #isDisturbed(key: string, { startedMs, voters, earlierTokens, calls }: Tick): boolean {
    if (this.conditions.mayHaveTwoHolders) return true;
    const tokens = voters.flatMap((voter) => [...tokensAt(voter, key), ...tokensAt(voter, key + RUN_MARKER_SUFFIX)]);
    if (tokens.some((token) => earlierTokens.has(token))) return true;
    if (voters.some(({ server }) => server.startedMs >= startedMs)) return true;
    return calls.some(({ client, closeCount }) => client.closeCount > closeCount || !this.#canCleanUp(client, voters));
  }

  /** Whether the client is running, and still uses these masters and no others. */
  #canCleanUp({ process, masters }: Client, voters: readonly Voter[]): boolean {
    if (!process.isAlive || process.isStalled || masters.voters.length !== voters.length) return false;
    return masters.voters.every((voter) => {
      const link = this.network.link(process, voter.server);
      if (!voters.includes(voter) || link.isCut('request') || link.isCut('reply')) return false;
      return masters.isAdmitted(voter) && masters.otherServersOf(voter).length === 0;
    });
  }
}

/** The calls for one job that overlap in time, as when the timers of several hosts fire together. */
interface Tick {
  readonly startedMs: number;
  readonly voters: readonly Voter[];
  /** The tokens that were created before the first call. */
  readonly earlierTokens: ReadonlySet<string>;
  readonly calls: Call[];
  /** Whether the job has run, a call has failed, or the promise no longer applies. */
  isExcused: boolean;
}

interface Call {
  readonly client: Client;
  readonly closeCount: number;
  isPending: boolean;
}

/** The call of a process that has crashed never settles. */
function isPending({ calls }: Tick): boolean {
  return calls.some((call) => call.isPending && call.client.process.isAlive);
}
