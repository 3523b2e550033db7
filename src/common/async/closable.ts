/**
 * Returns an async generator whose `return` also ends a pending `next`. The `return` of a plain
 * generator first waits for the next value, which may never come.
 *
 * @param generate creates the generator. Its signal aborts when a pending `next` has to end.
 */
export function closable<T>(
  generate: (closed: AbortSignal) => AsyncGenerator<T, undefined, undefined>,
): AsyncGenerator<T, undefined, undefined> {
  const closing = new AbortController();
  const generator = generate(closing.signal);
  const plain = {
    next: generator.next.bind(generator),
    return: generator.return.bind(generator),
    throw: generator.throw.bind(generator),
  };
  let pending = 0;
  const close = (): void => {
    if (pending > 0) closing.abort();
  };
  return Object.assign(generator, {
    async next(): Promise<IteratorResult<T, undefined>> {
      pending += 1;
      try {
        return await plain.next();
      } catch (error) {
        if (closing.signal.aborted) return {done: true, value: undefined};
        throw error;
      } finally {
        pending -= 1;
      }
    },
    return(): Promise<IteratorResult<T, undefined>> {
      close();
      return plain.return(undefined);
    },
    throw(error: unknown): Promise<IteratorResult<T, undefined>> {
      close();
      return plain.throw(error);
    },
  });
}
