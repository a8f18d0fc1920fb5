/** The command-line options of `npm run chaos`. */
import { parseArgs } from 'node:util';

export interface ChaosOptions {
  /** The total duration of the schedules for all sets of masters. */
  readonly seconds: number;
  readonly seed: number;
  /** The number of masters in each set. The sets run one after another. */
  readonly sizes: readonly number[];
  /** False disables the restart guard, which is expected to cause violations. */
  readonly isGuarded: boolean;
}

/** The options of `--crowd`, which runs twenty clients on shared locks instead of the schedule. */
export interface CrowdOptions extends Pick<ChaosOptions, 'seed' | 'sizes'> {
  /** The number of rounds for each set of masters. They run once without outages, and once with them. */
  readonly rounds: number;
}

/** The options of `--overload`, which lets busy masters hang while calls keep arriving. */
export interface OverloadOptions extends Pick<ChaosOptions, 'seed'> {
  readonly masters: number;
  /** The share of the masters' capacity that the calls use while nothing fails. */
  readonly loadPercent: number;
  readonly hangMs: number;
  /** The `timeout` of this library's calls, or null for the default wait. */
  readonly timeoutMs: number | null;
  /** For how long the calls go on after the hang. */
  readonly seconds: number;
}

/** The parsed command line. */
export type Command =
  | { readonly kind: 'run'; readonly options: ChaosOptions }
  | { readonly kind: 'crowd'; readonly options: CrowdOptions }
  | { readonly kind: 'overload'; readonly options: OverloadOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly reason: string };

export const HELP = `Usage: npm run chaos -- [options]

Worker processes compete for three locks while Redis masters, networks and workers fail: they hang, crash, lose their
data and come back. At the end, the workers' logs are checked for violations.

  --seconds <n>  total duration for all sets of masters, 5 to 86400 (default: 30)
  --seed <n>     repeat a schedule, 0 to 4294967295 (default: a random seed, which is printed)
  --masters <n>  use one set of this many masters, 1 to 7 (default: 3, then 5, each for half of the time)
  --no-guard     disable the restart guard, which is expected to cause violations
  --crowd <n>    run a different workload for n rounds, 1 to 100000: 20 clients with different latencies share a
                 semaphore and a read-write lock, first without faults and then while the masters fail in turn
  --help         print this help

With --overload, 8 instances each renew a lock and receive calls at a fixed rate, while all masters hang once. A proxy
limits each master to 240 commands a second. This library runs first, and then redlock. It is a violation if this
library does not recover, or loses a lock. If this process stalls near the end, the run takes up to a minute longer.

  --overload <n>  the load, as a percentage of the masters' capacity, 1 to 100
  --hang <n>      length of the hang in seconds, 0 to 60 (default: 2); the locks have a TTL of 30 s
  --timeout <n>   timeout of this library's calls in ms, 0 to 60000 (default: the library's default wait)
  --seconds <n>   for how long the calls go on after the hang, 30 to 600 (default: 30)
  --masters <n>   number of masters, 1 to 7 (default: 3)

Exit code: 0 if no violation was found, 1 otherwise, 2 for invalid options.
`;

export function parseCommand(args: readonly string[]): Command {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        seconds: { type: 'string', default: '30' },
        seed: { type: 'string' },
        masters: { type: 'string' },
        'no-guard': { type: 'boolean', default: false },
        crowd: { type: 'string' },
        overload: { type: 'string' },
        hang: { type: 'string' },
        timeout: { type: 'string' },
        help: { type: 'boolean', default: false },
      },
    });
    if (values.help) return { kind: 'help' };
    const seed =
      values.seed === undefined
        ? Math.floor(Math.random() * 2 ** 32)
        : wholeNumber('--seed', values.seed, 0, 2 ** 32 - 1);
    if (values.overload !== undefined) {
      if (values.crowd !== undefined || values['no-guard'])
        throw new Error('--overload takes neither --crowd nor --no-guard');
      const options: OverloadOptions = {
        seed,
        masters: wholeNumber('--masters', values.masters ?? '3', 1, 7),
        loadPercent: wholeNumber('--overload', values.overload, 1, 100),
        hangMs: wholeNumber('--hang', values.hang ?? '2', 0, 60) * 1000,
        timeoutMs: values.timeout === undefined ? null : wholeNumber('--timeout', values.timeout, 0, 60_000),
        // A run that is shorter than the TTL could end before a lock whose renewals fail is lost.
        seconds: wholeNumber('--seconds', values.seconds, 30, 600),
      };
      return { kind: 'overload', options };
    }
    if ((values.hang ?? values.timeout) !== undefined) throw new Error('--hang and --timeout need --overload');
    const seconds = wholeNumber('--seconds', values.seconds, 5, 86_400);
    const sizes = values.masters === undefined ? [3, 5] : [wholeNumber('--masters', values.masters, 1, 7)];
    if (values.crowd !== undefined) {
      const rounds = wholeNumber('--crowd', values.crowd, 1, 100_000);
      // A quorum must remain while one master is down.
      if (sizes.some((size) => size < 3)) throw new Error('--crowd takes 3 masters or more');
      return { kind: 'crowd', options: { rounds, seed, sizes } };
    }
    return { kind: 'run', options: { seconds, seed, sizes, isGuarded: !values['no-guard'] } };
  } catch (error) {
    return { kind: 'invalid', reason: firstSentence(error as Error) };
  }
}

/** The first sentence of an error's message. `parseArgs` appends advice that does not apply here. */
export function firstSentence({ message }: Error): string {
  return message.split(/\.?\n|\. /)[0] ?? '';
}

function wholeNumber(name: string, value: string, min: number, max: number): number {
  const number = /^\d{1,10}$/.test(value) ? Number(value) : NaN;
  if (number >= min && number <= max) return number;
  throw new Error(`${name} takes a whole number from ${min} to ${max}, not "${value}"`);
}
