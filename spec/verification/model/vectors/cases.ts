/** The searches of the crash vector model, with their expected results. */
import type { Case, KnownLimit } from '../Case';
import { NOT_HIGHER } from '../fencing/FencingModel';
import { TWO_HOLDERS } from '../locks/LockModel';
import { search } from '../search';
import { VectorModel } from './VectorModel';
import { DEFAULT_VECTOR_SCENARIO, type VectorRule, type VectorScenario } from './VectorScenario';

type Events = Partial<VectorScenario>;

function vectorCase(name: string, expected: string | null, events: Events, disabled: readonly VectorRule[] = []): Case {
  const scenario = { ...DEFAULT_VECTOR_SCENARIO, ...events };
  const run: Case['run'] = (maxStates) => search(new VectorModel(scenario, disabled), maxStates);
  return { name: `${name} (crash vectors)`, expected, run };
}

const safe = (name: string, events: Events): Case => vectorCase(name, null, events);
const without = (rule: VectorRule, name: string, events: Events = {}): Case =>
  vectorCase(name, TWO_HOLDERS, events, [rule]);

const EXTENSION: Events = { extension: 'with proof' };
const FENCING: Events = { checksFencing: true };
const TWO_MOVES: Events = { losses: 2, order: 'recovery first' };
const EXPIRY: Events = { ...TWO_MOVES, expiresEntries: true, recoverers: 2 };
const QUARANTINE: Events = { hasQuarantine: true, replacements: ['restart', 'move'] };
const TOKEN_VOTES: Events = { extension: 'token only', keepsLocks: true, replacements: ['restart', 'move'] };
const TOKEN_VOTES_TWICE: Events = { ...TOKEN_VOTES, losses: 2, replacements: ['restart'], order: 'during extension' };
const TWO_MEMBERSHIPS: Events = { secondMembership: 'other' };
const SHORTCUT: Events = { ...TWO_MEMBERSHIPS, usesShortcut: true, replacements: ['restart', 'promotion'] };
const BOOTSTRAP: Events = { isNew: true, replacements: ['restart', 'move'], order: 'recovery first' };
const RACING_BOOTSTRAPS: Events = { ...BOOTSTRAP, hasRacingBootstraps: true };
const SLOW_CLOCK: Events = { ...BOOTSTRAP, hasSlowClocks: true };

/** Searches that must find no violation. They include the scenario of every search that disables a rule. */
export const SMALL_VECTOR_CASES: readonly Case[] = [
  safe('a moved name, an extension and fencing tokens', { ...EXTENSION, ...FENCING }),
  safe('a moved name and heartbeats', { spreadsVectors: true }),
  safe('two moved names before the clients start', TWO_MOVES),
  safe('a moved name and an expired entry before the clients start', EXPIRY),
  safe('a quarantine', QUARANTINE),
  safe('two quarantines before the clients start', { ...QUARANTINE, ...TWO_MOVES }),
  safe('two restarts while a lock is extended', TOKEN_VOTES_TWICE),
  safe('a restart or a promotion while another membership is active', SHORTCUT),
  safe('bootstraps that race with the clients', { ...RACING_BOOTSTRAPS, losses: 0, order: 'any' }),
];

/** Searches that disable one rule and must find a violation. */
export const CHANGED_VECTOR_RULES: readonly Case[] = [
  without('note', 'a ballot is not noted on the sources'),
  without('note-before-copy', 'a source is copied before it has the note'),
  without('note-all-before-copy', 'a copy starts before a blocking set has the note', TOKEN_VOTES),
  without('blocking-set', 'a copy has one source too few'),
  without('check-sources', 'a superseded server counts as a source', TWO_MOVES),
  without('inherit', 'an admitted server does not inherit the vector', TWO_MOVES),
  without('inherit-after-quarantine', 'a quarantine ends without the vector', { ...QUARANTINE, ...TWO_MOVES }),
  without('keep-vector', 'a vector expires with its entry', EXPIRY),
  without('prove-acquire', 'the proof of an acquire does not cover the vector'),
  without('prove-extension', 'the proof of an extension does not cover the vector', EXTENSION),
  without('same-connection', 'a token-only extension is resent to a newer server', TOKEN_VOTES_TWICE),
  without('discard-votes', 'a vote counts although its ballot changed during the round'),
  without('leave-superseded', 'a client keeps using a superseded server'),
  without('await-other-membership', 'an admission ignores other memberships', TWO_MEMBERSHIPS),
  without('shortcut-delay', 'a copy for another membership starts at once', SHORTCUT),
  without('no-shortcut-after-promotion', 'a copy to a promoted replica covers another membership', SHORTCUT),
  without('full-quarantine', 'a quarantine ends before older locks expire', QUARANTINE),
  without('store-founders-ballots', "founders do not store each other's ballots", SLOW_CLOCK),
  without('bootstrap-majority', 'one empty server is enough for a bootstrap', RACING_BOOTSTRAPS),
  vectorCase('the fencing token is not copied', NOT_HIGHER, FENCING, ['copy-fencing-token']),
];

/** Violations that the library does not prevent, each with the condition that avoids it. */
export const VECTOR_LIMITS: readonly KnownLimit[] = [
  {
    violation: without('quarantine-reaches-newest', 'a quarantine starts during a partition', QUARANTINE),
    prevention: vectorCase(
      'a quarantine during a partition, if the old server has stopped',
      null,
      {
        ...QUARANTINE,
        replacements: ['restart'],
      },
      ['quarantine-reaches-newest'],
    ),
  },
  {
    violation: without('one-server-for-token-votes', 'a clone extends a lock while the original runs', TOKEN_VOTES),
    prevention: safe('token-only extensions while each master has one server', TOKEN_VOTES),
  },
  {
    violation: without(
      'one-server-at-bootstrap',
      'a name leads to two servers during the bootstrap',
      RACING_BOOTSTRAPS,
    ),
    prevention: safe('racing bootstraps, and then a replaced server', RACING_BOOTSTRAPS),
  },
  {
    violation: vectorCase('after racing bootstraps, a name moves to a server with a slow clock', TWO_HOLDERS, {
      ...RACING_BOOTSTRAPS,
      ...SLOW_CLOCK,
    }),
    prevention: safe('one bootstrap, and then a server with a slow clock', SLOW_CLOCK),
  },
  {
    violation: vectorCase('a name moves unnoticed while another membership is active', TWO_HOLDERS, {
      ...SHORTCUT,
      replacements: ['move'],
    }),
    prevention: safe('a promotion while another membership is active', { ...SHORTCUT, replacements: ['promotion'] }),
  },
  {
    violation: vectorCase('two of four names move during a partition', TWO_HOLDERS, { ...TWO_MOVES, masters: 4 }),
    prevention: safe('two of four masters that restart', { ...TWO_MOVES, masters: 4, replacements: ['restart'] }),
  },
];

/** Searches without a violation that take longer. */
export const LARGE_VECTOR_CASES: readonly Case[] = [
  safe('a moved name and two memberships', { ...TWO_MEMBERSHIPS, ...EXTENSION, ...FENCING }),
  safe('two moved names and two recoverers', { losses: 2, recoverers: 2 }),
  safe('a moved name and four masters', { masters: 4, ...EXTENSION, ...FENCING }),
  safe('a moved name and five masters', { masters: 5, ...EXTENSION, ...FENCING }),
];
