import { validationError } from '../errors.ts';

/** The error for a text that is not a PartiQL statement. */
export function malformed(detail = ''): Error {
  return validationError(`Statement wasn't well formed, can't be processed: ${detail}`);
}
