const never = new Int32Array(new SharedArrayBuffer(4));

/** Blocks the event loop, without using the processor. */
export function stall(ms: number): void {
  Atomics.wait(never, 0, 0, ms);
}
