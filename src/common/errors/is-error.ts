/**
 * Neither test is enough by itself. `instanceof` misses an error of another realm, as in Jest, and
 * `Error.isError` misses an object that only inherits from `Error`, as the errors of some packages do.
 */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || Error.isError(value);
