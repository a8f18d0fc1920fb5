/**
 * Decides which warnings the command prints, and when. Cron sends any output as mail, so a healthy system must be quiet
 * unless somebody is watching.
 */
import { isatty } from 'node:tty';
import type { RunRequest, OperatorRequest } from './commandLine';
import { log } from './log';

type ProcessWarning = Error & { readonly code?: string; readonly ttlMs?: number };

/** The codes of warnings that would only repeat the output of `status`, `inspect`, `list` and `release`. */
const REDUNDANT_WARNINGS = [
  'master-ready',
  'master-unavailable',
  'master-refusing',
  'master-recovering',
  'master-quarantined',
  'forced',
];

/** A wait can last for days, so only this many of the latest warnings are held back. */
const MAX_HELD_BACK = 50;

export class Warnings {
  /** The warnings of a host that may yet skip its job. Null if warnings are printed at once. */
  #heldBack: string[] | null;
  readonly #isWatched: boolean;

  /**
   * Replaces Node's handler for warnings, which writes to `process.stderr` and adds advice about `--trace-warnings`.
   */
  constructor(private readonly request: RunRequest | OperatorRequest) {
    this.#isWatched = isatty(2) || (request.kind === 'run' && request.isVerbose);
    this.#heldBack = request.kind === 'run' && request.skipIfHeld && !this.#isWatched ? [] : null;
    process.removeAllListeners('warning');
    process.on('warning', (warning: ProcessWarning) => {
      if (!this.#isHidden(warning)) this.#print(warning.message);
    });
  }

  /**
   * Call this once it is clear that this is no healthy skip: when the job starts, an outage lasts, or the command
   * fails.
   */
  readonly stopHoldingBack = (): void => {
    for (const message of this.#heldBack ?? []) log(message);
    this.#heldBack = null;
  };

  #print(message: string): void {
    if (this.#heldBack === null) return log(message);
    if (this.#heldBack.push(message) > MAX_HELD_BACK) this.#heldBack.shift();
  }

  #isHidden(warning: ProcessWarning): boolean {
    const { request } = this;
    // The users of a hosted server often cannot change its settings, and would get the same advice on every run.
    if (warning.code === 'server-settings') return request.kind !== 'status' && !this.#isWatched;
    if (request.kind === 'run') return recursOnEveryRun(request, warning);
    return REDUNDANT_WARNINGS.includes(warning.code ?? '');
  }
}

/**
 * Whether `--once-per` would cause this warning on every run, in which case cron would send a mail each time. The user
 * does not choose the TTL of the run marker.
 */
function recursOnEveryRun({ oncePerMs, isVerbose, ttlMs }: RunRequest, warning: ProcessWarning): boolean {
  const isAboutMarker = warning.code === 'ttl-too-short' && warning.ttlMs !== ttlMs;
  return oncePerMs > 0 && !isVerbose && isAboutMarker;
}
