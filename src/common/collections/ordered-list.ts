/** Where an item stands in its list. */
export class ListLink<T> {
  readonly item: T;
  previous: ListLink<T> | undefined;
  next: ListLink<T> | undefined;

  constructor(item: T) {
    this.item = item;
  }
}

/**
 * A doubly linked list, whose items are added and removed in constant time. An array would have to
 * be shifted for each removal, and a `Set` keeps removed items in memory for long.
 */
export class OrderedList<T> {
  #first: ListLink<T> | undefined;
  #last: ListLink<T> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): T | undefined {
    return this.#first?.item;
  }

  get firstLink(): ListLink<T> | undefined {
    return this.#first;
  }

  get last(): T | undefined {
    return this.#last?.item;
  }

  /** A copy of the items, so that the list may change while they are visited. */
  get items(): T[] {
    const items: T[] = [];
    for (let link = this.#first; link !== undefined; link = link.next) items.push(link.item);
    return items;
  }

  /** Adds an item at the end. Returns the link with which the item is removed. */
  add(item: T): ListLink<T> {
    return this.insertAfter(this.#last, item);
  }

  /** Adds an item behind `previous`, or at the beginning if `previous` is undefined. */
  insertAfter(previous: ListLink<T> | undefined, item: T): ListLink<T> {
    const next = previous === undefined ? this.#first : previous.next;
    const link = new ListLink(item);
    link.previous = previous;
    link.next = next;
    if (previous === undefined) this.#first = link;
    else previous.next = link;
    if (next === undefined) this.#last = link;
    else next.previous = link;
    this.#size += 1;
    return link;
  }

  /** Removes an item. Call it once for each link. */
  remove(link: ListLink<T>): void {
    const {previous, next} = link;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    link.previous = undefined;
    link.next = undefined;
    this.#size -= 1;
  }
}
