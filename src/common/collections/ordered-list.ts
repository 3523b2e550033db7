/** Where an item stands in its list. */
export class Link<T> {
  readonly item: T;
  previous: Link<T> | undefined;
  next: Link<T> | undefined;

  constructor(item: T) {
    this.item = item;
  }
}

/**
 * A doubly linked list, whose items are added and removed in constant time. An array would have to
 * be shifted for each removal, and a `Set` keeps removed items in memory for long.
 */
export class OrderedList<T> {
  #first: Link<T> | undefined;
  #last: Link<T> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): T | undefined {
    return this.#first?.item;
  }

  get firstLink(): Link<T> | undefined {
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
  add(item: T): Link<T> {
    return this.insertAfter(this.#last, item);
  }

  /** Adds an item behind `previous`, or at the beginning if `previous` is undefined. */
  insertAfter(previous: Link<T> | undefined, item: T): Link<T> {
    const next = previous === undefined ? this.#first : previous.next;
    const link = new Link(item);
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
  remove(link: Link<T>): void {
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
