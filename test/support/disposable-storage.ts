import {AsyncLocalStorage} from 'node:async_hooks';

/**
 * An `AsyncLocalStorage` that `using` disables at the end of a test. Before Node.js 24, an enabled
 * storage slows down every promise of the process, and mocha runs many files in one process.
 */
export class DisposableStorage<Store> extends AsyncLocalStorage<Store> {
  [Symbol.dispose](): void {
    this.disable();
  }
}
