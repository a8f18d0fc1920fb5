import { forwardSetTimeout } from './environment/forwardSetTimeout';
import { areTimersReal, isImmediateReal } from '../../lib/runtime/fakeTimers';
import { replaceGlobals } from './environment/globals';
import { replaceSockets } from './network/Network';

/**
 * Replaces time, random numbers and sockets for this whole process. The library takes all three from the platform, so
 * it runs in a simulation unmodified. Import this module before any that loads the library.
 */
export function replacePlatform(): void {
  replaceSockets();
  replaceGlobals();
  forwardSetTimeout();
  if (!areTimersReal()) throw new Error('the library was loaded before this module, and takes the timers for fakes');
  if (!isImmediateReal()) throw new Error('the library would not batch its commands as it does in production');
  // Every schedule would print the same warnings.
  process.emitWarning = () => {};
}
