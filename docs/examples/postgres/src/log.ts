import {HoldfastError} from 'holdfast';

/**
 * Logs an error of holdfast in one line, because an outage of Redis causes one for each request.
 * Any other error is logged with its stack.
 */
export function logError(work: string, error: unknown): void {
  console.error('%s failed:', work, HoldfastError.find(error)?.message ?? error);
}
