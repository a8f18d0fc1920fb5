/**
 * The `redlock` command as most specs start it. Only a configuration file can set the command's timeouts, so this program
 * moves the masters of `REDLOCK_CONNECTIONS` into a file with generous timeouts, and then runs the command with it.
 * It does so wherever it is started, because many specs start it from shell scripts or from the job of another command.
 */
import './youngServers';
import { writeFileSync } from 'node:fs';

/** `node_timeout` is half of the default TTL, because a longer one would make every run warn about its TTL. */
const TIMEOUTS = { node_timeout: 15_000, connect_timeout: 60_000 };

const [, program, subcommand = '', ...args] = process.argv;
const connections = process.env['REDLOCK_CONNECTIONS'] ?? '';
const ownArgs = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;

const connects = ['run', 'status', 'inspect', 'list', 'release'].includes(subcommand);
const hasOwnConfig = ownArgs.some((arg) => /^--(?:config|connections)\b/.test(arg));
// Any other value is the subject of its spec, and has to reach the command as it is.
const isPlainList = connections.split(',').every((uri) => /^redis:\/\/[\w.]+:\d+$/.test(uri));

if (connects && !hasOwnConfig && isPlainList) {
  // The file is removed with the folder of this program's bundle.
  const file = `${program}.${process.pid}.json`;
  const named = JSON.parse(process.env['SPEC_TIMEOUTS'] ?? '{}') as object;
  writeFileSync(file, JSON.stringify({ connections, options: { ...TIMEOUTS, ...named } }));
  process.argv.splice(3, 0, '--config', file);
}

// An import would run the command before the arguments have been changed.
// eslint-disable-next-line @typescript-eslint/no-require-imports
require('../../lib/cli/redlock');
