/**
 * Lets the servers of the specs pass for old ones. They have all just been started, and are flushed before each test, so
 * every test on a single master would begin with a grace period of a second.
 *
 * Only an instance's first server is affected. One that sees a restart, or finds a promoted replica, has its grace
 * period as in production. Mocha loads this file for all specs.
 */
import { Grace } from '../../lib/admission/Grace';

let showsUptime = false;

/** The run id of the first server that each instance has met. */
const firstServers = new WeakMap<Grace, string>();

const youngForMs = Reflect.get(Grace.prototype, 'youngForMs');
Grace.prototype.youngForMs = function (this: Grace, context): number {
  const { runId } = context.server;
  if (!firstServers.has(this)) firstServers.set(this, runId);
  return showsUptime || runId !== firstServers.get(this) ? youngForMs.call(this, context) : 0;
};

/** Lets the instances of a suite see that their server has just been started. Call it in the body of the suite. */
export function useYoungServers(): void {
  before('show the uptime of the servers', () => void (showsUptime = true));
  after('hide the uptime of the servers', () => void (showsUptime = false));
}
