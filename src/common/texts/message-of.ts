import {isError} from '../errors/is-error.ts';

/**
 * Returns the message of an error, or the messages of the errors that it only wraps. Node.js wraps
 * the errors of all addresses of a host in one without a message, and a Cluster client of ioredis
 * wraps the error of its last server in one that names no cause.
 */
export function messageOf(error: unknown): string {
  if (!isError(error)) return String(error);
  const {errors, lastNodeError}: {errors?: unknown; lastNodeError?: unknown} = Object(error);
  if (isError(lastNodeError)) return messageOf(lastNodeError);
  if (error.message !== '' || !Array.isArray(errors)) return error.message;
  return errors.map((each) => messageOf(each)).join('; ');
}
