/**
 * Returns a function that moves `Date.now` more than `ms` ahead until the test ends. To the library, that looks like a
 * suspension of the host, so a spec can make a connection idle without waiting.
 */
export function useWallClockSkips(): (ms: number) => void {
  const realNow = Date.now;
  afterEach(() => (Date.now = realNow));
  return (ms) => {
    const previousNow = Date.now;
    Date.now = () => previousNow() + ms + 1;
  };
}
