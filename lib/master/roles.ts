/** What the rounds and the admission see of a `Master`. Its connection sees a `ConnectionOwner`. */
import type { Master } from './Master';

export type Voter = Pick<
  Master,
  'address' | 'replyTimeoutMs' | 'orphans' | 'run' | 'recordWrite' | 'revokeAdmission' | 'resumeAfterLostTimers'
>;

export type Candidate = Pick<Master, 'address' | 'label' | 'endpoint' | 'state' | 'guardKey' | 'admissionProof'> &
  Pick<Master, 'run' | 'scan' | 'checkForReplicas' | 'reconnect' | 'reportNotVoting' | 'updateProof'> &
  Pick<Master, 'revokeAdmission' | 'restartAdmission' | 'refreshAdmission'>;
