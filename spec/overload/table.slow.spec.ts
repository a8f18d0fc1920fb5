import { cells } from './cells';
import { describeRecovery } from './describeRecovery';

describeRecovery(cells(process.env['ALL_CELLS'] === '1'));
