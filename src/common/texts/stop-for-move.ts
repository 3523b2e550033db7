/** Follows all advice to move locks to another Redis or key prefix. */
export const STOP_FOR_MOVE =
  'Stop all processes for that move, because old and new processes would not exclude each other';

/** Follows all advice to move locks to another Redis. */
export const STOP_FOR_NEW_REDIS: string = `${STOP_FOR_MOVE}. \`lock.guard\` writes to the Redis of the locks, so its data must move too`;
