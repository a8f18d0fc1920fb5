/**
 * Lets the servers of the specs pass for old ones. They have all just been started, and are flushed before each test, so
 * every test on a single master would begin with a grace period of a second.
 *
 * Only an instance's first connection is affected. One that sees a restart, or finds a promoted replica, has its grace
 * period as in production. Mocha loads this file for all specs.
 */
import { Grace } from '../../lib/admission/Grace';

let showsUptime = false;

const join = Reflect.get(Grace.prototype, 'join');
Grace.prototype.join = function (this: Grace, context, youngForMs): Promise<void> {
  return join.call(this, context, showsUptime || this.server !== '' ? youngForMs : 0);
};

/** Lets the instances of a suite see that their server has just been started. Call it in the body of the suite. */
export function useYoungServers(): void {
  before('show the uptime of the servers', () => void (showsUptime = true));
  after('hide the uptime of the servers', () => void (showsUptime = false));
}
