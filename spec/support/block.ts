/** Lets this process stand still. It takes no time of the processor, so others can run. */
export function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
