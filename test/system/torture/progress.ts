const EVERY_MS = 2000;

/** Prints now and then how many runs are done. */
export class Progress {
  readonly #startedAt = performance.now();
  #printedAt = this.#startedAt;
  readonly #total: number;

  constructor(total: number) {
    this.#total = total;
  }

  update(done: number, failed: number): void {
    const now = performance.now();
    if (now - this.#printedAt < EVERY_MS) return;
    this.#printedAt = now;
    process.stderr.write(
      `${done} of ${this.#total} runs (${this.#rate(done)}/s), ${failed} failed\n`,
    );
  }

  /** How long all runs have taken. */
  get time(): string {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    return `${seconds.toFixed(0)} s (${this.#rate(this.#total)}/s)`;
  }

  #rate(done: number): string {
    return ((1000 * done) / (performance.now() - this.#startedAt)).toFixed(0);
  }
}
