import { type ApiError, shortErrorName } from '../errors.ts';
import { JsonBody } from './body.ts';

/** The JSON for the error of one member of a batch or a transaction. */
export function memberError({ name, message, item }: ApiError): Uint8Array {
  return new JsonBody()
    .member('Code', shortErrorName(name))
    .member('Message', message)
    .raw('Item', item)
    .finish();
}
