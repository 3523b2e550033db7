/** A resource that rejects writes with an older fencing token. */
export class FencedResource {
  #largest = 0;
  /** The fencing tokens of the accepted writes, in order. */
  readonly written: number[] = [];

  write(fence: number): boolean {
    if (fence < this.#largest) return false;
    this.#largest = fence;
    this.written.push(fence);
    return true;
  }
}
