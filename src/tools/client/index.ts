/**
 * The client of the DynamoDB API and the Streams API that Flotilla's own commands use. It works with any service that has these APIs.
 *
 * In: an endpoint with its region, credentials and certificate authority, or a function that reaches a node in this process. Out: the outputs
 * of operations, a `ApiRefusal` with DynamoDB's name of the error, or `Unreachable`.
 * Assumed: a call may be repeated, since it is after transient errors.
 * Promised: requests go only to the endpoint that was named. There is no default for it, no search for credentials, and no redirect is followed.
 */
export {
  ApiClient,
  ApiRefusal,
  isRefusal,
  type Send,
  type Transport,
  Unreachable,
} from './api-client.ts';
export { Backoff, type Retries } from './backoff.ts';
export { connect, type Endpoint } from './connect.ts';
export { exchange, jsonIn } from './exchange.ts';
export { backoffMs, forEach, pause, reasonOf, within } from './waiting.ts';
