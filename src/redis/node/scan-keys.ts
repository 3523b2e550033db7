import {within} from '../../common/time/within.ts';
import {checkScan, scan} from '../clients/shared/scan.ts';
import type {Node} from './node.ts';

/**
 * Yields the keys that begin with a prefix, some in each step. Run a script first, because the
 * steps neither wait for a connection nor replace a dead one.
 *
 * @throws {NodeError} also when a step takes longer than `timeoutMs`.
 */
export async function* scanKeys(
  node: Node,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<readonly string[], void, undefined> {
  const ended = new AbortController();
  try {
    await checkScan(node.client, prefix, timeoutMs);
    // During the check, the node may have changed its connection and closed the former one.
    const connection = node.connectionForScan();
    const keys =
      connection.scan?.(prefix, ended.signal) ??
      scan((command, args) => connection.send(command, args), prefix);
    const steps = keys[Symbol.asyncIterator]();
    for (;;) {
      const step = await within(timeoutMs, steps.next());
      if (step.done === true) return;
      yield step.value;
    }
  } catch (cause) {
    throw node.error(cause);
  } finally {
    ended.abort();
  }
}
