/**
 * Carries a script across the replacement of its connection (see `Handling` in `protocol/errors.ts`). Otherwise an idle
 * connection that a firewall has dropped, or that leads to a former master, would cost a vote.
 */
import { Notifier, settlesWithin, sleep } from '../runtime/sleep';
import { handlingOf, MasterError, timeoutError } from '../protocol/errors';
import { isReconnecting, type MasterState } from './MasterState';
import type { ScriptRequest, ServerConnection } from './ServerConnection';

/**
 * How long calls wait for a closed connection to be replaced, as a multiple of the timeout. That takes about six round
 * trips, which to a distant server do not fit into what is left of a call's own timeout.
 */
const RECONNECT_TIMEOUT_FACTOR = 1.5;

/**
 * The longest that a call takes, in timeouts: one to find that its connection is dead, and one to use the next. This
 * may exceed the round limit. A grant is then too late to count, but it makes the caller repeat its round.
 */
export const MAX_CALL_FACTOR = 2;

export class Resender {
  /** Notified when an attempt to reconnect has an outcome. That wakes the calls that are waiting for it. */
  readonly outcomes = new Notifier();
  /** When a working connection was last closed, or a recheck after a stall began, on the monotonic clock. */
  #voteLostAtMs = -Infinity;

  constructor(
    private readonly master: { state: MasterState; admissionProof: string; replyTimeoutMs: number },
    private readonly connection: ServerConnection,
    private readonly handshake: { readonly isClientKillDenied: boolean },
    private readonly timeoutMs: number,
  ) {}

  onVoteLost(): void {
    this.#voteLostAtMs = performance.now();
  }

  send(request: ScriptRequest, startedMs: number): Promise<unknown> {
    // The extra time for a slow master must not use up the time for a resend. The server may have recovered hours ago,
    // and a firewall may have dropped the idle connection since.
    const extraMs = this.master.replyTimeoutMs - this.timeoutMs;
    return this.connection.run(request, (error) => {
      const overrunMs = Math.max(0, performance.now() - startedMs - this.timeoutMs);
      return this.#resend(request, error, startedMs + Math.min(extraMs, overrunMs));
    });
  }

  /** Sends a request once more on the next connection, if its failure allows that. Otherwise it throws the error. */
  #resend(request: ScriptRequest, error: MasterError, startedMs: number): Promise<unknown> {
    if (!this.#mayResend(error, startedMs)) throw error;
    return this.runAfterReconnect(startedMs, async () => {
      const { mayHaveRun } = error;
      if (request.isWanted(mayHaveRun)) return this.connection.run({ ...request, proof: this.master.admissionProof });
      // A rejection on the previous connection must not count against this one, which would then seem to reject locks.
      throw mayHaveRun ? error : new MasterError(this.connection.address, 'given-back', 'the attempt was withdrawn');
    });
  }

  #mayResend({ kind }: MasterError, startedMs: number): boolean {
    const handling = handlingOf(kind);
    if (handling === 'keep' || this.master.state.kind === 'closed') return false;
    // The first try was rejected, has run already, or almost certainly never will. If it does arrive late and CLIENT
    // KILL is denied, it leaves an orphaned lock, as it would without a second try.
    if (handling === 'resend') return performance.now() < startedMs + MAX_CALL_FACTOR * this.timeoutMs;
    return !this.handshake.isClientKillDenied && performance.now() < startedMs + this.timeoutMs;
  }

  /** How much longer a call may wait. It gets more than its timeout only if a healthy master has just lost its vote. */
  #remainingMs(startedMs: number): number {
    const reconnectDeadlineMs = this.#voteLostAtMs + RECONNECT_TIMEOUT_FACTOR * this.timeoutMs;
    const extendedMs = Math.min(reconnectDeadlineMs, startedMs + MAX_CALL_FACTOR * this.timeoutMs);
    return Math.max(0, Math.max(startedMs + this.timeoutMs, extendedMs) - performance.now());
  }

  /**
   * Waits for one attempt to reconnect, and calls `run` if that makes the master ready.
   *
   * @param startedMs when the original call began, on the monotonic clock
   */
  async runAfterReconnect(startedMs: number, run: () => Promise<unknown>): Promise<unknown> {
    const voteLostAtMs = this.#voteLostAtMs;
    await sleep(this.#remainingMs(startedMs), undefined, this.outcomes);
    // The loss of the connection may have been noticed only during that wait, which gives the call more time.
    if (this.#voteLostAtMs !== voteLostAtMs && isReconnecting(this.master.state)) {
      await sleep(this.#remainingMs(startedMs), undefined, this.outcomes);
    }
    // An acquire whose reply cannot arrive in time would only block the caller's next attempt.
    if (this.master.state.kind === 'ready' && this.#remainingMs(startedMs) > 2 * this.connection.roundTrips.minMs) {
      const reply = run();
      if (await settlesWithin(reply, this.#remainingMs(startedMs))) return reply;
    }
    // The outcome of the attempt says more than the end of the previous connection. Without an outcome, the master
    // hangs.
    const { state } = this.master;
    const hasOutcome = 'error' in state && (state.kind !== 'unavailable' || !isReconnecting(state));
    const { kind, message } = hasOutcome ? state.error : timeoutError(this.connection.address, this.timeoutMs);
    // Always report that the script may have run: this try may have, even if the first one was never sent.
    throw new MasterError(this.connection.address, kind, message, { mayHaveRun: true });
  }
}
