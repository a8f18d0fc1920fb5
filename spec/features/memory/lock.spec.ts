/** Runs the lock specs against memory://, except for tests that are tagged @real-masters. */

import { describeInMemory } from './inMemory';

describeInMemory('pip-services/contract.spec.ts');
describeInMemory('pip-services/release-after-work.spec.ts');
describeInMemory('pip-services/release-by-caller.spec.ts');
describeInMemory('pip-services/shutdown.spec.ts');
describeInMemory('pip-services/timeout-and-retries.spec.ts');
describeInMemory('mutex/exclusion.slow.spec.ts');
describeInMemory('semaphores/semaphore.spec.ts');
describeInMemory('readers/readers.spec.ts');
describeInMemory('semaphores/lockers.spec.ts');
describeInMemory('semaphores/lowered.spec.ts');
describeInMemory('mutex/mutex.spec.ts');
describeInMemory('nesting/nested.spec.ts');
describeInMemory('recipes/oncePer.spec.ts');
describeInMemory('recipes/campaign.spec.ts');
describeInMemory('inspection/semaphore-inspection.spec.ts');
describeInMemory('inspection/locker-inspection.spec.ts');
describeInMemory('semaphores/permit-numbers.spec.ts');
describeInMemory('recipes/singleFlight.spec.ts');
