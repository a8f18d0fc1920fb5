/** Runs the specs of arguments and nested calls against memory://. */

import { describeInMemory } from './inMemory';

describeInMemory('arguments/unusable-arguments.spec.ts');
describeInMemory('arguments/inherited-options.spec.ts');
describeInMemory('arguments/misread-context.spec.ts');
describeInMemory('nesting/forms.spec.ts');
describeInMemory('nesting/close-nested.spec.ts');
