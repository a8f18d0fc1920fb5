/** The searches of the membership model, with their expected results. */
import type { Case, KnownLimit } from '../Case';
import { TWO_HOLDERS } from '../locks/LockModel';
import { search } from '../search';
import { MembershipModel, STAYS_TAKEN } from './MembershipModel';
import { DEFAULT_MEMBERSHIP_SCENARIO, type MembershipRule, type MembershipScenario } from './MembershipScenario';

type Events = Partial<MembershipScenario>;

function membershipCase(
  name: string,
  expected: string | null,
  events: Events,
  disabledRules: readonly MembershipRule[] = [],
): Case {
  const scenario = { ...DEFAULT_MEMBERSHIP_SCENARIO, ...events };
  return { name, expected, run: (maxStates) => search(new MembershipModel(scenario, disabledRules), maxStates) };
}

const safe = (name: string, events: Events): Case => membershipCase(name, null, events);
const without = (rule: MembershipRule, name: string, events: Events): Case =>
  membershipCase(name, TWO_HOLDERS, events, [rule]);

/** A change from the first membership to the following ones. */
const from = (first: string, ...next: readonly string[]): Events => ({ first, processes: [first, ...next] });

const RESTART: Events = { restarts: 1 };
const GUARD: Events = { guards: 1 };
const ONE_MEMBERSHIP = from('ABC', 'ABC');
const BOOTSTRAP: Events = { first: '' };
const IN_A_ROW: Events = { ...from('ABC', 'ABD', 'AED'), isSequential: true };
const RELEASES: Events = { releases: true };
const SECOND_MASTER = from('A', 'AB');
const ONE_TO_THREE: Events = { ...from('A', 'AB', 'ABC'), waitsToSettle: true, ...GUARD };
const THREE_TO_ONE: Events = { ...from('ABC', 'AB', 'A'), waitsToSettle: true, ...GUARD };

/** Searches that must find no violation. Each takes seconds. */
export const SMALL_MEMBERSHIP_CASES: readonly Case[] = [
  safe('one membership, a restart and a guard period', { ...ONE_MEMBERSHIP, ...RESTART, ...GUARD }),
  safe('a replaced master and two guard periods', { guards: 2 }),
  safe('a replaced master and a restart', RESTART),
  safe('a replaced master and a restart with old data', { ...RESTART, restoresSnapshots: true }),
  safe('a replaced master and a partition', { cuts: 1 }),
  safe('a replaced master that comes back to its membership', from('ABC', 'ABD', 'ABC')),
  safe('a replaced master, and a membership with other addresses', { ...from('abc', 'ABD'), cuts: 1 }),
  safe('two masters that are replaced in a row', { ...IN_A_ROW, ...GUARD }),
  safe('one of two masters that is replaced', { ...from('AB', 'AC'), cuts: 1, guards: 2 }),
  safe('one of two masters that is replaced, and releases', { ...from('AB', 'AC'), ...RELEASES, guards: 2 }),
  safe('one master that becomes two, and releases', { ...from('A', 'AB', 'AB'), ...RELEASES, ...GUARD }),
  safe('one master with an old record that becomes two, and releases', {
    ...SECOND_MASTER,
    ...RELEASES,
    hasOldRecord: true,
  }),
  safe('one master that becomes two, a restart and a partition', { ...SECOND_MASTER, ...RESTART, cuts: 1, ...GUARD }),
  safe('one master that becomes three, and a restart', { ...ONE_TO_THREE, ...RESTART }),
  safe('three masters that become one, and a restart', { ...THREE_TO_ONE, ...RESTART }),
  safe('one master that becomes three and then one, and releases', {
    ...from('A', 'AB', 'ABC', 'AB', 'A'),
    ...RELEASES,
    waitsToSettle: true,
    guards: 3,
  }),
  safe('two idle masters and restarts', { ...from('AB', 'AB'), ...RESTART, guards: 2 }),
  safe('two masters that become three', { ...from('AB', 'ABC'), ...RESTART }),
  safe('three masters that become two', { ...from('ABC', 'AB'), ...RESTART }),
  safe('three masters that become four', { ...from('ABC', 'ABCD'), ...GUARD }),
  safe('three masters that become five', { ...from('ABC', 'ABCDE'), ...RESTART }),
  safe('the bootstrap of a membership', { ...ONE_MEMBERSHIP, ...BOOTSTRAP, ...RESTART }),
  safe('the bootstrap of two memberships', { ...BOOTSTRAP, ...GUARD }),
];

/** Searches that disable one rule and must find a violation. */
export const CHANGED_MEMBERSHIP_RULES: readonly Case[] = [
  without('require-admission', 'masters vote without being admitted', RESTART),
  without('record-before-voting', 'a process acquires before its membership is recorded', BOOTSTRAP),
  without('check-all-masters', 'a process acquires before it has read all masters', BOOTSTRAP),
  without('joint-quorum', 'a lock needs only a quorum of its own membership', GUARD),
  without('await-membership-expiry', 'a new master does not wait for the previous membership to expire', RESTART),
  without('cover-overlapping', 'only the locks of one membership are copied', { ...from('ABC', 'AB'), ...RESTART }),
  without('delay-copy', 'locks are copied while rounds are in flight', { ...ONE_MEMBERSHIP, ...RESTART }),
  without('bootstrap-majority', 'one master without data is mistaken for a new one', { ...ONE_MEMBERSHIP, ...RESTART }),
  membershipCase('the second of two masters is no founder', STAYS_TAKEN, { ...SECOND_MASTER, ...RELEASES }, [
    'both-masters-found',
  ]),
  membershipCase('the second of two founders copies all locks', STAYS_TAKEN, { ...SECOND_MASTER, ...RELEASES }, [
    'founder-skips-locks',
  ]),
];

const limit = (name: string, events: Events, preventionName: string, preventionEvents: Events): KnownLimit => ({
  violation: membershipCase(name, TWO_HOLDERS, events),
  prevention: safe(preventionName, { ...events, ...preventionEvents }),
});

/** Violations that the library does not prevent, each with what an operator must do instead. */
export const MEMBERSHIP_LIMITS: readonly KnownLimit[] = [
  limit('a majority of masters restart empty', { restarts: 2 }, 'one master that restarts empty', RESTART),
  limit('two masters are replaced at once', from('ABC', 'AED'), 'two masters that are replaced in turn', IN_A_ROW),
  limit(
    'one of two masters is replaced, and the other one restarts empty',
    { ...from('AB', 'AC'), ...RESTART },
    'one of two masters that is replaced while the other one restarts with its record',
    { restoresSnapshots: true },
  ),
  limit(
    'two masters are added to one at once',
    from('A', 'ABC'),
    'two masters that are added to one in turn',
    ONE_TO_THREE,
  ),
  limit(
    'three masters become one without a wait between the changes',
    { ...THREE_TO_ONE, waitsToSettle: false, isSequential: true },
    'three masters that become one with that wait',
    { waitsToSettle: true, isSequential: false },
  ),
  {
    violation: membershipCase('the second master restarts beside a process with only the first', STAYS_TAKEN, {
      ...SECOND_MASTER,
      ...RELEASES,
      ...RESTART,
    }),
    prevention: safe('a second master that keeps running', { ...SECOND_MASTER, ...RELEASES }),
  },
];

/** Searches without a violation that take longer. */
export const LARGE_MEMBERSHIP_CASES: readonly Case[] = [
  safe('one membership, two restarts and a guard period', { ...ONE_MEMBERSHIP, restarts: 2, guards: 1 }),
  safe('one membership, a restart, a partition and a guard period', {
    ...ONE_MEMBERSHIP,
    ...RESTART,
    cuts: 1,
    guards: 1,
  }),
  safe('a replaced master, a restart and a guard period', { ...RESTART, ...GUARD }),
  safe('a replaced master, a partition and two guard periods', { cuts: 1, guards: 2 }),
  safe('a replaced master that comes back to its membership, and a restart', {
    ...from('ABC', 'ABD', 'ABC'),
    ...RESTART,
  }),
  safe('a replaced master, a restart and three processes', { ...from('ABC', 'ABD', 'ABD'), ...RESTART }),
  safe('a master that is replaced by two others', { ...from('ABC', 'ABD', 'ABE'), cuts: 1 }),
  safe('one of four masters that is replaced', { ...from('ABCD', 'ABCE'), ...RESTART }),
  safe('one of five masters that is replaced', { ...from('ABCDE', 'ABCDF'), ...RESTART }),
  safe('three masters that become four, and a restart', { ...from('ABC', 'ABCD'), ...RESTART }),
  safe('four masters that become three, and a restart', { ...from('ABCD', 'ABC'), ...RESTART }),
  safe('five masters that become three, and a restart', { ...from('ABCDE', 'ABC'), ...RESTART }),
  safe('the bootstrap of two memberships and a restart', { ...BOOTSTRAP, ...RESTART }),
  safe('the bootstrap of two memberships and a partition', { ...BOOTSTRAP, cuts: 1 }),
];
