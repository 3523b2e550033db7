/** A collection that can be iterated, and keeps none of its members in memory. */
export class WeakCollection<T extends object> {
  readonly #references = new Set<WeakRef<T>>();
  readonly #collected = new FinalizationRegistry<WeakRef<T>>((reference) => {
    this.#references.delete(reference);
  });

  add(member: T): void {
    const reference = new WeakRef(member);
    this.#references.add(reference);
    this.#collected.register(member, reference);
  }

  [Symbol.iterator](): Iterator<T> {
    const members = this.#references.values().map((reference) => reference.deref());
    return members.filter((member) => member !== undefined);
  }
}
