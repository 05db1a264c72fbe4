/**
 * The client of the DynamoDB API and the Streams API that Flotilla's own commands and the console use. It works with any service that has these APIs.
 *
 * In: an endpoint with its region, credentials and certificate authority, or a function that reaches a node in this process. Out: the outputs
 * of operations, an `ApiRefusal` with DynamoDB's name of the error, or `Unreachable`.
 * Assumed: a call may be repeated, since it is after transient errors. All its attempts have one invocation id, by which Flotilla knows them.
 * Promised: requests go only to the endpoint that was named or, with `failover`, to other nodes of its cluster.
 * There is no default for it, and no redirect is followed. Only for a host of
 * DynamoDB itself are the region and the host of the streams derived, AWS's credentials searched for, and HTTPS_PROXY used.
 */

export { REGION_HEADER, TRIGGER_AGENT } from './api-client.ts';
export {
  type Addressee,
  addresseeOf,
  attemptHeader,
  expiryOf,
  MISDIRECTED,
} from './attempt-header.ts';
export { clientOn, connect, type Endpoint } from './connect.ts';
export {
  type ListedNode,
  NODE_LIST_BYTES_MAX,
  REQUEST_ID_PREFIX,
} from './node-list.ts';
export { type Affinity, NodePool, type ProbeOptions } from './node-pool.ts';
export { PENALTY, type PoolMember } from './pool-member.ts';
export * from './portable.ts';
export {
  isTlsFailure,
  REGIONS_PATH,
  type RegionAccess,
  RegionEndpoints,
} from './region-endpoints.ts';
export { KeyRouter, type RoutePlan, type RouterOptions } from './routes/key-router.ts';
export {
  afterResponses,
  BACKGROUND_TIMERS,
  type Timers,
} from './timers.ts';
export { isUnsent } from './unsent.ts';
export { errorSummary, pause, within } from './waiting.ts';
export { AGE_MS_MAX, elapsedMs, type Moment, momentOf, REMEMBERED_MS } from './write-age.ts';
