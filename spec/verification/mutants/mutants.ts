import { ADMISSION_MUTANTS } from './lists/admission';
import { CALL_MUTANTS } from './lists/calls';
import { CONNECTION_MUTANTS } from './lists/connections';
import { FENCING_MUTANTS } from './lists/fencing';
import { JOB_MUTANTS } from './lists/jobs';
import { MEMBERSHIP_MUTANTS } from './lists/memberships';
import { PROGRAM_MUTANTS } from './lists/programs';
import { RIGHTS_MUTANTS } from './lists/rights';
import { ROUND_MUTANTS } from './lists/rounds';
import type { Mutant } from './Mutant';

export const MUTANTS: readonly Mutant[] = [
  ...ROUND_MUTANTS,
  ...FENCING_MUTANTS,
  ...JOB_MUTANTS,
  ...ADMISSION_MUTANTS,
  ...RIGHTS_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...CONNECTION_MUTANTS,
  ...CALL_MUTANTS,
  ...PROGRAM_MUTANTS,
];
