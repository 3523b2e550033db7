// With `--inspect-brk` or `--inspect-wait`, every thread waits at its start until a debugger tells it
// to run. Many debuggers attach only to the main thread, so holdfast tells its own thread to run.
//
// Starting the thread without those flags would not do. It would also lose the flags that its
// connections need, such as `--use-system-ca`, and Node.js refuses a list of flags that it cannot
// apply to a single thread, such as `--max-old-space-size`.
import type {Worker} from 'node:worker_threads';

import {nodeModule} from '../../common/runtime/platform.ts';

const RUN = JSON.stringify({id: 1, method: 'Runtime.runIfWaitingForDebugger'});

/** Makes a new thread with this `name` run without waiting for a debugger. Never throws. */
export function skipWaitForDebugger(thread: Worker, name: string): void {
  try {
    const inspector = nodeModule('inspector');
    if (inspector?.url() === undefined) return;

    const session = new inspector.Session();
    session.connect();
    const disconnect = (): void => session.disconnect();
    thread.once('message', disconnect).once('exit', disconnect);
    session.on('NodeWorker.attachedToWorker', ({params: {sessionId, workerInfo}}) => {
      if (!workerInfo.title.endsWith(name)) return;
      session.post('NodeWorker.sendMessageToWorker', {sessionId, message: RUN});
    });
    session.post('NodeWorker.enable', {waitForDebuggerOnStart: false});
  } catch {
    // Other runtimes, and builds of Node.js without the inspector, lack these calls.
  }
}
