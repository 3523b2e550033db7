/** Like `Promise.withResolvers`, but also tells whether the promise is settled. */
export class Deferred<T> {
  readonly #resolvers = Promise.withResolvers<T>();
  readonly promise: Promise<T> = this.#resolvers.promise;
  isSettled = false;

  resolve(value: T): void {
    this.isSettled = true;
    this.#resolvers.resolve(value);
  }

  reject(reason: unknown): void {
    this.isSettled = true;
    this.#resolvers.reject(reason);
  }
}
