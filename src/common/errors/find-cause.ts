/**
 * Returns `error` or the first error behind it that matches, level by level. Anything can be
 * thrown, so the search survives cycles and getters that throw.
 */
export function findCause(error: unknown, matches: (error: object) => boolean): object | undefined {
  // A set visits the items that are added while it is iterated, each of them once.
  const errors = new Set([error]);
  for (const each of errors) {
    if (typeof each !== 'object' || each === null) continue;
    try {
      if (matches(each)) return each;
      for (const behind of errorsBehind(each)) errors.add(behind);
    } catch {
      // The other errors may still lead to a match.
    }
  }
  return undefined;
}

function* errorsBehind(error: object): Generator {
  // Compilers bring a `SuppressedError` class of their own, so `instanceof` would not find it.
  if ('suppressed' in error && 'error' in error) yield* [error.error, error.suppressed];
  if ('cause' in error) yield error.cause;
  if ('errors' in error && Array.isArray(error.errors)) yield* error.errors;
}
