/** The deliberate faults for calls that share a command. They also prove that the simulation forms groups. */
import { ScriptGroup } from '../../lib/master/connection/ScriptGroup';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, later, methodOf, replace } from './faultTools';
import { patchLua } from './patchLua';

/** The first two calls are sent alone, because a connection starts to batch only when it has several in flight. */
const CROWD = acquire(0, { neighbours: ['b', 'c', 'd', 'e'] });

export const GROUP_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'each call of a group gets the reply to the first',
    leadsTo: ['two holders', 'no quorum'],
    steps: [acquire(1, { keys: ['e'] }), later(500, CROWD)],
    inject: () => {
      const replyAt = methodOf(ScriptGroup.prototype, 'replyAt');
      return replace(ScriptGroup.prototype, 'replyAt', function (this: ScriptGroup, _index, reply) {
        return replyAt.call(this, 0, reply);
      });
    },
  },
  {
    name: 'a master reports the last call of a group as done without running it',
    leadsTo: ['two holders', 'no quorum'],
    steps: [CROWD],
    rewrite: patchLua(
      'lib/runGroup.lua',
      '    local succeeded, reply = pcall(',
      '    if keyAt + size > #ARGV then run = function() return 1 end end\n    local succeeded, reply = pcall(',
    ),
  },
  {
    name: 'each call of a group of releases uses the first key',
    leadsTo: ['false release', 'orphan'],
    steps: [CROWD, { afterMs: 100, kind: 'release', nth: 0, isAll: true }],
    rewrite: patchLua(
      'release.lua',
      'return runGroup(release)',
      'return runGroup(function(_, ...) return release({ ARGV[2] }, ...) end)',
    ),
  },
];
