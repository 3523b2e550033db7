/**
 * Makes `instanceof` true for the instances of the same class in another copy of holdfast. Next.js
 * bundles one copy for pages and one for routes, and both use the same locker.
 *
 * @param name identifies the class in all copies. The `name` of the class may be minified.
 */
export function recogniseAcrossCopies(kind: {readonly prototype: object}, name: string): void {
  const mark = Symbol.for(`holdfast.${name}`);
  Object.defineProperty(kind.prototype, mark, {value: true});
  Object.defineProperty(kind, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // A subclass of the application inherits this method, but has no mark of its own.
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === 'object' && value !== null && mark in value;
    },
  });
}
