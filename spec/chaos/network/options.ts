/** The command-line options of `npm run chaos:network`. */
import { parseArgs } from 'node:util';
import { firstSentence } from '../options';
import { isPartitionName, PARTITIONS, type PartitionName } from './partitions/partitions';
import { SCENARIOS, type ScenarioName } from './scenarios';

export interface NetworkOptions {
  readonly scenario: ScenarioName | PartitionName;
  /** The folder in which the logs are kept. With null, they are kept only if the run fails. */
  readonly logs: string | null;
}

/** The parsed command line. */
export type Command =
  | { readonly kind: 'run'; readonly options: NetworkOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly reason: string };

const summariesOf = (scenarios: Readonly<Record<string, { readonly summary: string }>>): string =>
  Object.entries(scenarios)
    .map(([name, { summary }]) => `  ${name.padEnd(15)}${summary}`)
    .join('\n');

export const HELP = `Usage: npm run chaos:network -- <scenario> [--logs <folder>]

Three clients take locks with this library, redlock and redis-semaphore at the same time, while the network between
them and the Redis masters fails. Every host has its own network namespace, and nftables drops the packets, so the
kernel's TCP stack reacts as it would in production. A run takes one to three minutes, and several can run at once.

It needs Linux, root, Redis or Valkey, iproute2 and nftables. distant-loss also needs vde-switch and vde-wirefilter.

Scenarios:
${summariesOf(SCENARIOS)}

These scenarios run only this library, with one client on each side of a partition. Each runs twice, and requires that a
lock has one holder with the manual's remedy, and two without it:
${summariesOf(PARTITIONS)}

Options:
  --logs <folder>  keep the logs in this folder (default: keep them only if the run fails)
  --help           print this help

Exit code: 0 if this library behaved as required, 1 otherwise, 2 for invalid options or an unsuitable machine.
`;

export function parseCommand(args: readonly string[]): Command {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: true,
      options: { logs: { type: 'string' }, help: { type: 'boolean', default: false } },
    });
    if (values.help) return { kind: 'help' };
    const [scenario, ...more] = positionals;
    if (scenario === undefined || more.length > 0) throw new Error('Name one scenario');
    if (!isScenarioName(scenario) && !isPartitionName(scenario)) throw new Error(`There is no scenario "${scenario}"`);
    return { kind: 'run', options: { scenario, logs: values.logs ?? null } };
  } catch (error) {
    return { kind: 'invalid', reason: firstSentence(error as Error) };
  }
}

function isScenarioName(name: string): name is ScenarioName {
  return Object.hasOwn(SCENARIOS, name);
}
