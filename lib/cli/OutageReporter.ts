/**
 * Says why `redlock run` has no quorum. The command can wait for hours, and its error comes only at the end. A job
 * whose key the ACL denies, for example, would otherwise seem to be running for its whole period, with an empty log.
 */
import { type AttemptResult, describeVote } from '../api/addOns';
import { quoteKey } from '../contract/printable';
import { BRIEF_OUTAGE_MS } from '../recipes/RunMarker';
import { Timer } from '../runtime/Timer';

/** This is longer than a brief outage, such as a failover, for which cron should send no mail. */
const REPORT_AFTER_MS = BRIEF_OUTAGE_MS + 5_000;

/** Reports each lasting outage once. The time that the command needs to connect counts as part of the first one. */
export class OutageReporter {
  /** Null while there is a quorum. A timer that has fired stays here, so that its outage is not reported again. */
  #timer: Timer | null = this.#startTimer();
  #reason = 'The masters are still connecting or recovering';
  #isStopped = false;

  constructor(
    private readonly key: string,
    private readonly report: (message: string) => void,
  ) {}

  readonly onAttempt = (result: AttemptResult): void => {
    if (result.kind !== 'no-quorum' || this.#isStopped) return this.#clearTimer();
    this.#reason = `The last attempt got these replies: ${result.masterVotes.map(describeVote).join('; ')}`;
    this.#timer ??= this.#startTimer();
  };

  /** Call this when the wait has ended. Later attempts write the run marker, whose failure has a message of its own. */
  readonly stop = (): void => {
    this.#isStopped = true;
    this.#clearTimer();
  };

  #startTimer(): Timer {
    const onDue = (): void => {
      const problem = `there has been no quorum for ${REPORT_AFTER_MS / 1_000} s`;
      this.report(`still waiting for the lock ${quoteKey(this.key)}, because ${problem}. ${this.#reason}`);
    };
    return new Timer(onDue, REPORT_AFTER_MS, { isBackground: true });
  }

  #clearTimer(): void {
    this.#timer?.clear();
    this.#timer = null;
  }
}
