/** Returns something for `using` that calls `close`, also when the test fails. */
export const closing = (close: () => unknown): Disposable => ({
  [Symbol.dispose]: () => void close(),
});
