import type {Script} from '../script.ts';
import type {Node} from './node.ts';
import {SingleCall} from './single-calls.ts';

export interface HoldBackOptions {
  /** The weight of the script in the throttle, where a request for one lock weighs 1. */
  readonly size?: number;
  /** For how long the throttle may hold the script back, if that is less than its timeout. */
  readonly maxHeldMs?: number;
}

/**
 * Like `runOn`, for the first request of a caller. While the server is overloaded, the script waits
 * for its turn with the attempts for locks, and is not sent if its reply would come too late.
 *
 * @throws {NodeError}
 */
export function attemptOn(
  node: Node,
  script: Script,
  keys: readonly string[],
  args: readonly string[],
  timeoutMs: number,
  {size = keys.length, maxHeldMs = Infinity}: HoldBackOptions = {},
): Promise<readonly unknown[]> {
  const server = node.serverOf(keys[0] ?? '');
  const send = (leftMs: number): Promise<readonly unknown[]> => {
    const call = new SingleCall({script, keys, args, timeoutMs: leftMs, attempts: size});
    server.send(call);
    return call.reply;
  };
  if (server.throttle.hasRoomFor(size)) return send(timeoutMs);

  return new Promise((resolve, reject) => {
    const heldAt = node.clock.now();
    let isOver = false;
    server.throttle.holdBack({
      deadline: heldAt + Math.min(timeoutMs, maxHeldMs),
      // The call goes to one node and is no vote, so nobody needs to hear of its delay.
      delayedAt: -Infinity,
      size,
      isOver: () => isOver,
      couldGetQuorum: () => true,
      delayed: () => {},
      send(now) {
        isOver = true;
        resolve(send(heldAt + timeoutMs - now));
      },
      refuse(error) {
        isOver = true;
        reject(error);
      },
    });
  });
}
