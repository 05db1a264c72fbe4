/**
 * The connections between the nodes of a cluster: one to each peer, and a second one for large data.
 *
 * Input: the ports, and the hello of this node. Output: Raft messages, requests and their responses, and notices which peers are
 * connected.
 *
 * It assumes that Raft messages may be lost, repeated and late, which Raft tolerates.
 *
 * It promises that each request has exactly one outcome, a response or "not known", that the memory for unsent messages is limited,
 * and that frames of another cluster or protocol version do no harm.
 */
export type { PeerAddress } from './address-book.ts';
export { callsOfRound } from './calls.ts';
export { NO_CLUSTER, PROTOCOL_VERSION } from './frame.ts';
export {
  type Claim,
  type FreshnessToken,
  type Hello,
  newestLevelOf,
  type ObservedProgress,
  type PeerRejection,
  type Progress,
  parseJson,
} from './hello.ts';
export type { Responder } from './link.ts';
export { BASELINE_RISE_MS, TURNS_PER_TRIP } from './link-probe.ts';
export { lookupText } from './lookups.ts';
export type { DiskState } from './peer-reports.ts';
export { Peers } from './peers.ts';
export type { ClosedLink, PeerReply } from './peers-options.ts';
export { type LinkNeeds, SMALL_CLUSTER_NODES } from './quiet-links.ts';
export { Relay } from './relay.ts';
