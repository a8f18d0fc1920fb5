import type { Mutant } from '../Mutant';

/** Bugs that can repeat a job, or make one count as done although it has not succeeded. */
export const JOB_MUTANTS: readonly Mutant[] = [
  {
    bug: 'with retry, a crashed job counts as done',
    file: 'lib/recipes/RunMarker.ts',
    text: 'this.isRetried ? Math.ceil(lease.remaining() / 2) : this.remainingMs()',
    replacement: 'this.remainingMs()',
    spec: 'spec/jobs/unit/RunMarker.spec.ts',
    title: "never outlasts the job's lock before a success",
  },
  {
    bug: 'a job starts after its period',
    file: 'lib/recipes/RunMarker.ts',
    text: 'if (this.isTooLate()) {',
    replacement: 'if (false) {',
    spec: 'spec/jobs/unit/RunMarker.spec.ts',
    title: 'does not start the job if it is granted after the period',
  },
  {
    bug: 'a run marker counts from the call',
    file: 'lib/recipes/RunMarker.ts',
    text: 'this.#sinceRun.elapsedMs()',
    replacement: 'this.#sinceCall.elapsedMs()',
    spec: 'spec/jobs/unit/RunMarker.spec.ts',
    title: 'counts from the start of the job',
  },
  {
    bug: 'the end of a quarantine copies no run markers',
    file: 'lib/admission/Recovery.ts',
    text: 'if (!(await this.#copyFromPeers(survey))) return;',
    replacement: '',
    spec: 'spec/recovery/unit/Recovery.spec.ts',
    title: 'copies the run markers of the remaining master',
  },
  {
    bug: 'with retry, a second reader repeats a running job',
    file: 'lib/recipes/RunMarker.ts',
    text: 'if (this.#isJobExclusive) await',
    replacement: 'if (true) await',
    spec: 'spec/jobs/unit/RunMarker.spec.ts',
    title: 'keeps other readers out while a job with retry runs',
  },
];
