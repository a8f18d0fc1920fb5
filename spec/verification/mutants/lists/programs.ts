import type { Mutant } from '../Mutant';

const GENERATED_PROGRAMS = {
  spec: 'spec/simulation/programs/programs.spec.ts',
  title: 'for RedisLock get what the manual promises',
};

/** Bugs that make the library useless without ever allowing two holders. They show that generated programs expect success. */
export const PROGRAM_MUTANTS: readonly Mutant[] = [
  {
    bug: 'oncePer never runs its job',
    file: 'lib/recipes/oncePer.ts',
    text: 'return await once.run(',
    replacement: 'return null && once.run(',
    ...GENERATED_PROGRAMS,
  },
  {
    bug: 'releaseLock does nothing',
    file: 'lib/api/RedisLock.ts',
    text: 'session.keyBindings.claim(key, callerOf(context, key));',
    replacement: "{ kind: 'none' };",
    ...GENERATED_PROGRAMS,
  },
  {
    bug: 'every withLock throws LOCK_LOST',
    file: 'lib/reentrancy/runWithLease.ts',
    text: ".kind === 'lost')",
    replacement: '.kind)',
    ...GENERATED_PROGRAMS,
  },
];
