import { TYPICAL_CELL } from './cells';
import { describeRecovery } from './describeRecovery';

describeRecovery([TYPICAL_CELL]);
