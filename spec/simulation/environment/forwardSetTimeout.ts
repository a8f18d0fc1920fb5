/**
 * The library takes a `setTimeout` that has changed since it was loaded for a fake of the application's tests. It then
 * skips waits that it makes in production, such as the one of `close` for the holders. So this module must be loaded
 * before the library. It installs a function that stays in place, and forwards each call.
 */
let target = setTimeout;

const forward = ((...args: Parameters<typeof setTimeout>) => target(...args)) as typeof setTimeout;
globalThis.setTimeout = forward;

/** Call this after `setTimeout` has been replaced. It puts the forwarding function in front of the replacement. */
export function forwardSetTimeout(): void {
  target = setTimeout;
  globalThis.setTimeout = forward;
}
