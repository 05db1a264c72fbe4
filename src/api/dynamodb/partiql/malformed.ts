import { validationError } from '../errors.ts';

/** The error for a text that is no statement of PartiQL. */
export function malformed(detail = ''): Error {
  return validationError(`Statement wasn't well formed, can't be processed: ${detail}`);
}
