import { isImmediateReal } from '../../lib/runtime/fakeTimers';
import { doTimersFire } from '../../lib/runtime/lostTimers';
import { replaceGlobals } from './environment/globals';
import { replaceSockets } from './network/Network';

/**
 * Replaces time, random numbers and sockets for this whole process. The library takes all three from the platform, so
 * it runs in a simulation unmodified.
 */
export function replacePlatform(): void {
  replaceSockets();
  replaceGlobals();
  if (!isImmediateReal()) throw new Error('the library would not batch its commands as it does in production');
  if (!doTimersFire()) throw new Error('close would not wait for the holders as it does in production');
  // Every schedule would print the same warnings.
  process.emitWarning = () => {};
}
