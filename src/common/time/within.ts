import {afterInput, unref} from './timers.ts';

/** Rejects when a promise is not settled in time. */
export async function within<T>(ms: number, promise: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const fail = (): void => reject(new Error(`no reply within ${ms} ms`));
    // Timers run before sockets are read, so after a blocked event loop the reply may lie unread.
    timer = setTimeout(() => afterInput(fail), ms);
    // The timer alone must not keep the process alive.
    unref(timer);
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
